package storepb

import (
	"os"
	"os/exec"
	"path/filepath"
	"testing"

	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/reflect/protodesc"
	"google.golang.org/protobuf/types/descriptorpb"
)

func TestGeneratedCodeMatchesTheProto(t *testing.T) {
	const protos = "../../../proto"
	if _, err := os.Stat(protos); err != nil {
		t.Skip("the module is outside the Etalon repository")
	}
	generated := protodesc.ToFileDescriptorProto(File_etalon_api_v1_store_proto)
	// Go's test cache notices only the files that the test itself reads.
	if _, err := os.ReadFile(filepath.Join(protos, generated.GetName())); err != nil {
		t.Fatal(err)
	}
	path := filepath.Join(t.TempDir(), "descriptors")
	if output, err := exec.Command("protoc", "-I", protos, "-o", path, generated.GetName()).CombinedOutput(); err != nil {
		t.Fatalf("protoc: %v\n%s", err, output)
	}
	encoded, err := os.ReadFile(path)
	if err != nil {
		t.Fatal(err)
	}
	var current descriptorpb.FileDescriptorSet
	if err := proto.Unmarshal(encoded, &current); err != nil {
		t.Fatal(err)
	}
	if !proto.Equal(generated, current.File[0]) {
		t.Fatal("store.proto has changed: run clients/go/generate")
	}
}
