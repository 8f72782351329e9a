#include "ctl/files/token_file.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <filesystem>
#include <fstream>
#include <iterator>
#include <string>

#include "env/posix/testing/temp_dir.h"

namespace etalon::ctl {
namespace {

class TokenFileTest : public ::testing::Test {
 protected:
  // The token, or the error.
  std::string Read() const {
    const auto token = ReadTokenFile(path_);
    return token.ok() ? *token : token.status().ToString();
  }
  std::string ReadFrom(const std::string& content) const {
    std::ofstream(path_, std::ios::binary) << content;
    return Read();
  }

  TempDir directory_;
  const std::string path_ = directory_.path() + "/token";
};

TEST_F(TokenFileTest, KeepsTheLatestTokenAsOneLineOfText) {
  EXPECT_EQ(Read(), "");
  const std::string binary("\0\xff\xfe\n", 4);
  ASSERT_TRUE(WriteTokenFile(path_, "a longer token").ok());
  ASSERT_TRUE(WriteTokenFile(path_, binary).ok());
  EXPECT_EQ(Read(), binary);
  std::ifstream in(path_);
  EXPECT_EQ(std::string(std::istreambuf_iterator<char>(in), {}), "AP/+Cg==\n");
  EXPECT_EQ(std::distance(std::filesystem::directory_iterator(directory_.path()), {}), 1);
}

TEST_F(TokenFileTest, AcceptsWhatEditorsAdd) {
  for (const char* content : {"dG9rZW4=", "dG9rZW4=\r\n",
                              "\xEF\xBB\xBF"
                              "dG9rZW4=\n",
                              " dG9r\nZW4= \t\n\n"}) {
    EXPECT_EQ(ReadFrom(content), "token") << content;
  }
}

TEST_F(TokenFileTest, AnUnusableFileIsNeverANewStart) {
  using ::testing::HasSubstr;
  for (const char* content : {"", " \r\n", "\xEF\xBB\xBF"}) {
    EXPECT_THAT(ReadFrom(content), HasSubstr("token:1: the token file is empty"));
  }
  for (const char* content : {"====", "{}", "dG9rZW4=\ndG9rZW4=\n"}) {
    EXPECT_THAT(ReadFrom(content), HasSubstr("not in base64")) << content;
  }
  EXPECT_THAT(ReadFrom(std::string(64, '\0')), HasSubstr("token:1: "));
  std::filesystem::remove(path_);
  std::filesystem::create_symlink("unmounted/token", path_);
  EXPECT_THAT(Read(), HasSubstr("cannot be read"));
}

}  // namespace
}  // namespace etalon::ctl
