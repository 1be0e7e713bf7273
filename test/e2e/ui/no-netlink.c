// Preloaded into the tests' Chromium, which aborts its requests whenever netlink reports a new or removed address.
// The test's own containers cause those all the time. Without netlink, Chromium takes the network to be unchanging.
#define _GNU_SOURCE
#include <errno.h>
#include <sys/socket.h>
#include <sys/syscall.h>
#include <unistd.h>

int socket(int family, int type, int protocol) {
  if (family != AF_NETLINK) return syscall(SYS_socket, family, type, protocol);
  errno = EAFNOSUPPORT;
  return -1;
}
