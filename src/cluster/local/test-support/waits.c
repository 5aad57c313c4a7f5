/* Waits 20 ms with each kind of absolute deadline, and prints the name of each wait that did not end before its deadline. */
#include <pthread.h>
#include <semaphore.h>
#include <stdint.h>
#include <stdio.h>
#include <sys/timerfd.h>
#include <time.h>
#include <unistd.h>

static struct timespec until;

#define TRY(name, id, wait) { \
  struct timespec now; \
  clock_gettime(id, &until); \
  until.tv_sec += (until.tv_nsec + 20000000) / 1000000000; \
  until.tv_nsec = (until.tv_nsec + 20000000) % 1000000000; \
  wait; \
  clock_gettime(id, &now); \
  if (now.tv_sec > until.tv_sec || (now.tv_sec == until.tv_sec && now.tv_nsec >= until.tv_nsec)) puts(name); \
}

int main(void) {
  pthread_mutex_t mutex = PTHREAD_MUTEX_INITIALIZER;
  pthread_cond_t cond = PTHREAD_COND_INITIALIZER, monotonic;
  pthread_condattr_t attributes;
  sem_t semaphore;
  uint64_t expirations;
  int timer = timerfd_create(CLOCK_REALTIME, 0);
  sem_init(&semaphore, 0, 0);
  pthread_condattr_init(&attributes);
  pthread_condattr_setclock(&attributes, CLOCK_MONOTONIC);
  pthread_cond_init(&monotonic, &attributes);
  pthread_mutex_lock(&mutex);
  TRY("cond", CLOCK_REALTIME, pthread_cond_timedwait(&cond, &mutex, &until));
  /* The obsolete version of this function ignores the clock of the condition variable. */
  TRY("monotonic-cond", CLOCK_MONOTONIC, pthread_cond_timedwait(&monotonic, &mutex, &until));
  TRY("mutex", CLOCK_REALTIME, pthread_mutex_timedlock(&mutex, &until));
  TRY("semaphore", CLOCK_REALTIME, sem_timedwait(&semaphore, &until));
  TRY("sleep", CLOCK_REALTIME, clock_nanosleep(CLOCK_REALTIME, TIMER_ABSTIME, &until, 0));
  TRY("timerfd", CLOCK_REALTIME,
      (timerfd_settime(timer, TFD_TIMER_ABSTIME, &(struct itimerspec){.it_value = until}, 0), read(timer, &expirations, 8)));
  return 0;
}
