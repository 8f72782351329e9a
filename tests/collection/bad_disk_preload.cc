// A disk that goes bad for one process, without a file system of its own: preloaded into it
// (LD_PRELOAD), this looks for files beside the directory $ETALON_DISK. As long as there is
//   $ETALON_DISK.full  writes below the directory fail with ENOSPC; as on a real disk, space that a
//                      file has reserved can be written
//   $ETALON_DISK.hung  whatever writes or syncs there waits
//   $ETALON_DISK.trap  a pwrite there waits if it contains this file's bytes; '?' matches any byte
//   $ETALON_DISK.eio   has lines of "DEVICE INODE OFFSET SIZE"; a pread of them fails with EIO
#undef _FORTIFY_SOURCE  // It defines pread inline.

#include <dlfcn.h>
#include <errno.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <sys/statvfs.h>
#include <sys/types.h>
#include <time.h>
#include <unistd.h>

#include <algorithm>
#include <cstdio>
#include <fstream>
#include <iterator>
#include <string>

namespace {

const std::string& Disk() {
  static const std::string disk = [] {
    const char* value = getenv("ETALON_DISK");
    return std::string(value == nullptr ? "" : value);
  }();
  return disk;
}

bool Exists(const std::string& flag) { return !Disk().empty() && access(flag.c_str(), F_OK) == 0; }

bool IsOnDisk(int fd) {
  char path[4096];
  const std::string link = "/proc/self/fd/" + std::to_string(fd);
  const ssize_t n = readlink(link.c_str(), path, sizeof(path));
  return n > 0 && std::string(path, static_cast<std::size_t>(n)).rfind(Disk(), 0) == 0;
}

// Full, and the file is on it.
bool Full(int fd) {
  static const std::string flag = Disk() + ".full";
  return Exists(flag) && IsOnDisk(fd);
}

void WaitWhileHung(int fd) {
  static const std::string flag = Disk() + ".hung";
  if (!Exists(flag) || !IsOnDisk(fd)) return;
  constexpr timespec kPoll{0, 5'000'000};
  while (Exists(flag)) nanosleep(&kPoll, nullptr);
}

void WaitWhileTrapped(int fd, const char* bytes, size_t size) {
  static const std::string flag = Disk() + ".trap";
  if (!Exists(flag) || !IsOnDisk(fd)) return;
  std::ifstream file(flag, std::ios::binary);
  const std::string pattern(std::istreambuf_iterator<char>(file), {});
  const auto matches = [](char byte, char wanted) { return wanted == '?' || byte == wanted; };
  const char* const end = bytes + size;
  if (pattern.empty() || std::search(bytes, end, pattern.begin(), pattern.end(), matches) == end)
    return;
  while (Exists(flag)) usleep(5'000);
}

bool HasRoom(int fd, off_t offset, size_t size) {
  struct stat st {};
  return fstat(fd, &st) != 0 || !S_ISREG(st.st_mode) ||
         offset + static_cast<off_t>(size) <= st.st_blocks * 512;
}

// Files are known by their inodes, because a bad sector is bad in every hard link.
bool Unreadable(int fd, off_t offset, size_t size) {
  static const std::string flag = Disk() + ".eio";
  struct stat st {};
  if (!Exists(flag) || !IsOnDisk(fd) || fstat(fd, &st) != 0) return false;
  const off_t end = std::min(offset + static_cast<off_t>(size), st.st_size);
  std::ifstream list(flag);
  dev_t device = 0;
  ino_t inode = 0;
  for (off_t bad = 0, bytes = 0; list >> device >> inode >> bad >> bytes;) {
    if (device == st.st_dev && inode == st.st_ino && bad < end && offset < bad + bytes) return true;
  }
  return false;
}

template <class Function>
Function* Next(const char* name) {
  return reinterpret_cast<Function*>(dlsym(RTLD_NEXT, name));
}

template <class Statvfs>
int AskSpace(const char* name, int fd, Statvfs* out) {
  static auto* const next = Next<int(int, Statvfs*)>(name);
  const int result = next(fd, out);
  if (result == 0 && Full(fd)) out->f_bavail = out->f_bfree = 0;
  return result;
}

int Reserve(const char* name, int fd, int mode, off_t offset, off_t size) {
  static auto* const next = Next<int(int, int, off_t, off_t)>(name);
  WaitWhileHung(fd);
  if (Full(fd)) return errno = ENOSPC, -1;
  return next(fd, mode, offset, size);
}

ssize_t WriteAt(const char* name, int fd, const void* bytes, size_t size, off_t offset) {
  static auto* const next = Next<ssize_t(int, const void*, size_t, off_t)>(name);
  WaitWhileHung(fd);
  WaitWhileTrapped(fd, static_cast<const char*>(bytes), size);
  if (Full(fd) && !HasRoom(fd, offset, size)) return errno = ENOSPC, -1;
  return next(fd, bytes, size, offset);
}

ssize_t ReadAt(const char* name, int fd, void* bytes, size_t size, off_t offset) {
  static auto* const next = Next<ssize_t(int, void*, size_t, off_t)>(name);
  if (Unreadable(fd, offset, size)) return errno = EIO, -1;
  return next(fd, bytes, size, offset);
}

}  // namespace

extern "C" {

ssize_t pread(int fd, void* bytes, size_t size, off_t offset) {
  return ReadAt("pread", fd, bytes, size, offset);
}
ssize_t pread64(int fd, void* bytes, size_t size, off64_t offset) {
  return ReadAt("pread64", fd, bytes, size, offset);
}
ssize_t write(int fd, const void* bytes, size_t size) {
  static auto* const next = Next<ssize_t(int, const void*, size_t)>("write");
  WaitWhileHung(fd);
  if (Full(fd) && !HasRoom(fd, lseek(fd, 0, SEEK_CUR), size)) return errno = ENOSPC, -1;
  return next(fd, bytes, size);
}
ssize_t pwrite(int fd, const void* bytes, size_t size, off_t offset) {
  return WriteAt("pwrite", fd, bytes, size, offset);
}
ssize_t pwrite64(int fd, const void* bytes, size_t size, off64_t offset) {
  return WriteAt("pwrite64", fd, bytes, size, offset);
}
int fsync(int fd) {
  static auto* const next = Next<int(int)>("fsync");
  WaitWhileHung(fd);
  return next(fd);
}
int fdatasync(int fd) {
  static auto* const next = Next<int(int)>("fdatasync");
  WaitWhileHung(fd);
  return next(fd);
}
int fallocate(int fd, int mode, off_t offset, off_t size) {
  return Reserve("fallocate", fd, mode, offset, size);
}
int fallocate64(int fd, int mode, off64_t offset, off64_t size) {
  return Reserve("fallocate64", fd, mode, offset, size);
}
int fstatvfs(int fd, struct statvfs* out) { return AskSpace("fstatvfs", fd, out); }
int fstatvfs64(int fd, struct statvfs64* out) { return AskSpace("fstatvfs64", fd, out); }
}
