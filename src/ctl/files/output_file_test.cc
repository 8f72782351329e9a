#include "ctl/files/output_file.h"

#include <fcntl.h>
#include <gtest/gtest.h>

#include <filesystem>
#include <iterator>

#include "common/text/text_reader.h"
#include "ctl/files/input_file.h"
#include "env/posix/testing/temp_dir.h"

namespace etalon::ctl {
namespace {

namespace fs = std::filesystem;

std::string Content(const std::string& path) {
  return *text::TextReader::Open(*InputFile::Open(path), path)->ReadAll(1000);
}

void WriteWhole(const std::string& path, const std::string& bytes) {
  const auto out = *OutputFile::Create(path);
  EXPECT_TRUE(out->Write(bytes).ok());
  EXPECT_TRUE(out->Commit().ok());
}

TEST(OutputFile, ReplacesAFileOnlyOnCommit) {
  const TempDir dir;
  const std::string path = dir.path() + "/out";
  WriteWhole(path, "old\n");
  EXPECT_TRUE((*OutputFile::Create(path))->Write("abandoned\n").ok());
  EXPECT_EQ(Content(path), "old\n");
  EXPECT_EQ(std::distance(fs::directory_iterator(dir.path()), {}), 1);

  fs::permissions(path, fs::perms::owner_read | fs::perms::owner_write);
  fs::create_symlink(path, dir.path() + "/link");
  WriteWhole(dir.path() + "/link", "new\n");
  EXPECT_EQ(Content(path), "new\n");
  EXPECT_EQ(fs::status(path).permissions(), fs::perms::owner_read | fs::perms::owner_write);
}

TEST(OutputFile, CompressesByExtension) {
  const TempDir dir;
  const std::string path = dir.path() + "/out.gz";
  WriteWhole(path, std::string(900, 'x'));
  EXPECT_LT(fs::file_size(path), 100u);
  EXPECT_EQ(Content(path), std::string(900, 'x'));
}

TEST(OutputFile, MarksAStreamThatIsNotCommitted) {
  const TempDir dir;
  const std::string path = dir.path() + "/stream";
  Fd fd(::open(path.c_str(), O_WRONLY | O_CREAT, 0600));
  EXPECT_TRUE(OutputFile(std::move(fd), "stream", "", false).Write("{}\n").ok());
  EXPECT_EQ(Content(path), "{}\nINCOMPLETE: the export failed\n");
}

TEST(OutputFile, ReportsAFullDisk) {
  OutputFile out(Fd(::open("/dev/full", O_WRONLY)), "full", "", false);
  EXPECT_TRUE(out.Write("buffered").ok());
  EXPECT_EQ(out.Commit().reason(), Reason::kDiskFull);
}

}  // namespace
}  // namespace etalon::ctl
