#include "ctl/open_target.h"

#include <memory>
#include <nlohmann/json.hpp>
#include <utility>

#include "ctl/login.h"
#include "ctl/platform.h"
#include "ctl/secret_files.h"
#include "operator/manifest/collection_spec.h"

namespace etalon::ctl {
namespace {

Result<std::vector<std::string>> RoutersOfDirectory(const std::string& directory) {
  ETALON_ASSIGN_OR_RETURN(const security::Files files, ReadSecretDirectory(directory));
  ETALON_ASSIGN_OR_RETURN(std::vector<std::string> routers, RoutersOfSecret(files));
  for (const std::string& address : routers) {
    if (!IsRouterAddress(address))
      return InvalidArgument("the file address must have comma-separated HOST:PORT");
  }
  return routers;
}

Result<Target> OpenThroughRouters(const TargetOptions& options, Duration timeout) {
  auto login = std::make_shared<Login>();
  if (options.secret_dir) {
    ETALON_ASSIGN_OR_RETURN(login, LoginWithDirectory(*options.secret_dir));
  }
  const auto routers =
      options.routers.empty() ? RoutersOfDirectory(*options.secret_dir) : options.routers;
  if (!routers.ok()) {
    return InvalidArgument("the Secret " + login->name() + " names no router: " +
                           routers.status().message() + "; pass --router HOST:PORT");
  }
  Result<Target> target = Target::OpenRouters(*routers, timeout, login);
  if (!target.ok()) return login->Explain(target.status());
  return target;
}

}  // namespace

Result<std::shared_ptr<Login>> LoginWithDirectory(const std::string& directory) {
  const auto read = [directory]() -> Result<security::Files> {
    Result<security::Files> files = ReadSecretDirectory(directory);
    if (files.status().code() != Code::kNotFound) return files;
    return InvalidArgument(files.status().message());
  };
  auto login = std::make_shared<Login>(SecretSource{directory, read}, SecretUse::kAlways);
  ETALON_RETURN_IF_ERROR(login->Current().status());
  return login;
}

Result<Target> OpenTarget(const TargetOptions& options, Duration timeout) {
  const bool with_directory = options.secret_dir && !options.user;
  if (!options.routers.empty() || (with_directory && !options.kubernetes && !options.data_dir))
    return OpenThroughRouters(options, timeout);

  ETALON_ASSIGN_OR_RETURN(std::unique_ptr<Platform> platform,
                          options.kubernetes ? OpenKubernetesPlatform(*options.kubernetes)
                                             : OpenLocalPlatform(options.data_dir.value_or(".")));
  std::shared_ptr<Login> login;
  if (with_directory) {
    ETALON_ASSIGN_OR_RETURN(login, LoginWithDirectory(*options.secret_dir));
  } else {
    ETALON_ASSIGN_OR_RETURN(SecretSource source,
                            platform->UserSecret(options.user.value_or(controller::kAdminUser)));
    if (options.user && !source.read)
      return InvalidArgument("--user needs the operator's data directory; pass --secret DIR");
    login = std::make_shared<Login>(std::move(source), SecretUse::kAlways);
  }
  return Target(std::move(platform), timeout, std::move(login),
                /*login_follows_status=*/!with_directory && !options.user);
}

}  // namespace etalon::ctl
