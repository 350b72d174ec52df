/*
 * conda-forge's Python gives the deadline of a timed wait to the kernel as a wall-clock time. libfaketime does not
 * translate it, so the wait would last until the real clock reaches the fake date. This waits for the same duration
 * on the monotonic clock instead.
 */
#define _GNU_SOURCE
#include <semaphore.h>
#include <time.h>

static const long long SECOND = 1000000000;

static long long nanoseconds(const struct timespec *time) { return time->tv_sec * SECOND + time->tv_nsec; }

int sem_timedwait(sem_t *semaphore, const struct timespec *deadline) {
    struct timespec wall, monotonic;
    clock_gettime(CLOCK_REALTIME, &wall);
    clock_gettime(CLOCK_MONOTONIC, &monotonic);
    long long remaining = nanoseconds(deadline) - nanoseconds(&wall);
    long long end = nanoseconds(&monotonic) + (remaining > 0 ? remaining : 0);
    return sem_clockwait(semaphore, CLOCK_MONOTONIC, &(struct timespec){end / SECOND, end % SECOND});
}
