#include "operator/manifest/yaml_documents.h"

#include <yaml-cpp/eventhandler.h>

#include <sstream>

namespace etalon::controller {
namespace {

// Builds nothing: what a parser that makes no progress says is one empty document after another.
class DocumentCounter : public YAML::EventHandler {
 public:
  void OnDocumentStart(const YAML::Mark& mark) override {
    if (++documents_ > kMaxDocuments) {
      throw YAML::ParserException(mark, "more than " + std::to_string(kMaxDocuments) +
                                            " documents, or an unterminated document");
    }
  }
  void OnDocumentEnd() override {}
  void OnNull(const YAML::Mark&, YAML::anchor_t) override {}
  void OnAlias(const YAML::Mark&, YAML::anchor_t) override {}
  void OnScalar(const YAML::Mark&, const std::string&, YAML::anchor_t,
                const std::string&) override {}
  void OnSequenceStart(const YAML::Mark&, const std::string&, YAML::anchor_t,
                       YAML::EmitterStyle::value) override {}
  void OnSequenceEnd() override {}
  void OnMapStart(const YAML::Mark&, const std::string&, YAML::anchor_t,
                  YAML::EmitterStyle::value) override {}
  void OnMapEnd() override {}

 private:
  int documents_ = 0;
};

bool HasKind(const YAML::Node& node, const char* kind) {
  return node.IsMap() && node["kind"].IsDefined() && node["kind"].Scalar() == kind;
}

}  // namespace

std::vector<YAML::Node> LoadDocuments(const std::string& text) {
  std::istringstream stream(text);
  YAML::Parser parser(stream);
  DocumentCounter counter;
  while (parser.HandleNextDocument(counter)) {
  }
  return YAML::LoadAll(text);
}

std::vector<YAML::Node> LoadCollections(const std::string& text) {
  constexpr char kCollectionKind[] = "ShardedCollection";
  std::vector<YAML::Node> found;
  for (const YAML::Node& document : LoadDocuments(text)) {
    if (HasKind(document, kCollectionKind)) found.push_back(document);
    const YAML::Node list = HasKind(document, "List") ? document["items"] : document;
    if (!list.IsDefined() || !list.IsSequence()) continue;
    for (const auto& item : list) {
      if (HasKind(item, kCollectionKind)) found.push_back(item);
    }
  }
  return found;
}

}  // namespace etalon::controller
