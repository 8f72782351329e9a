// Tells the thread sanitizer that starting a gRPC operation happens before any later completion.
// The system's gRPC is not instrumented, so these definitions take the place of its entry points.
#include <dlfcn.h>
#include <grpc/grpc.h>
#include <sanitizer/tsan_interface.h>

namespace {

// One object stands for all calls, because a message also orders its sender before its receiver.
char all_calls;

template <auto kFunction>
auto InLibrary(const char* name) {
  static const auto function = reinterpret_cast<decltype(kFunction)>(dlsym(RTLD_NEXT, name));
  return function;
}

}  // namespace

grpc_call_error grpc_call_start_batch(grpc_call* call, const grpc_op* ops, size_t nops, void* tag,
                                      void* reserved) {
  __tsan_release(&all_calls);
  return InLibrary<grpc_call_start_batch>(__func__)(call, ops, nops, tag, reserved);
}

grpc_call_error grpc_server_request_call(grpc_server* server, grpc_call** call,
                                         grpc_call_details* details, grpc_metadata_array* metadata,
                                         grpc_completion_queue* call_queue,
                                         grpc_completion_queue* queue, void* tag) {
  __tsan_release(&all_calls);
  return InLibrary<grpc_server_request_call>(__func__)(server, call, details, metadata, call_queue,
                                                       queue, tag);
}

grpc_event grpc_completion_queue_next(grpc_completion_queue* queue, gpr_timespec deadline,
                                      void* reserved) {
  const grpc_event event =
      InLibrary<grpc_completion_queue_next>(__func__)(queue, deadline, reserved);
  if (event.type == GRPC_OP_COMPLETE) __tsan_acquire(&all_calls);
  return event;
}

grpc_event grpc_completion_queue_pluck(grpc_completion_queue* queue, void* tag,
                                       gpr_timespec deadline, void* reserved) {
  const grpc_event event =
      InLibrary<grpc_completion_queue_pluck>(__func__)(queue, tag, deadline, reserved);
  if (event.type == GRPC_OP_COMPLETE) __tsan_acquire(&all_calls);
  return event;
}
