package etalon

import (
	"errors"
	"fmt"
	"strconv"

	"etalon.dev/clients/go/storepb"
	"google.golang.org/genproto/googleapis/rpc/errdetails"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"
)

// The kinds of [Error], for errors.Is. An error has at most one kind.
var (
	ErrKeyExists       = errors.New("etalon: the key exists")
	ErrKeyNotFound     = errors.New("etalon: the key was not found")
	ErrConditionFailed = errors.New("etalon: a condition failed")
	ErrFunctionFailed  = errors.New("etalon: the function failed")
	ErrFunctionLimit   = errors.New("etalon: the function exceeded a limit")
	ErrUnknownFunction = errors.New("etalon: unknown function")
	ErrUnknownSpace    = errors.New("etalon: unknown space")
	ErrTooLarge        = errors.New("etalon: too large")
	ErrInvalidArgument = errors.New("etalon: invalid argument")
	ErrClosed          = errors.New("etalon: the client is closed")

	// ErrNotANumber means that an increment found a value that is no decimal 64-bit integer.
	ErrNotANumber = errors.New("etalon: the value is not a number")
	// ErrCounterOverflow means that the result of an increment would not fit into 64 bits.
	ErrCounterOverflow = errors.New("etalon: the counter would overflow")

	// ErrUnauthenticated means that the routers require credentials, or reject those in the Secret.
	ErrUnauthenticated = errors.New("etalon: unauthenticated")
	// ErrPermissionDenied means that the user lacks a grant that the call needs.
	ErrPermissionDenied = errors.New("etalon: permission denied")

	// ErrCursorExpired means that the changes after a watch's token are no longer kept.
	ErrCursorExpired = errors.New("etalon: the cursor has expired")
	// ErrHistoryChanged means that records have changed without events, for example by a recovery.
	ErrHistoryChanged = errors.New("etalon: the history has changed")
	// ErrChangesDisabled means that the collection has no change feed. spec.changes turns it on.
	ErrChangesDisabled = errors.New("etalon: the change feed is disabled")

	// ErrDeadlineExceeded means that the deadline passed and the call changed nothing.
	ErrDeadlineExceeded = errors.New("etalon: deadline exceeded")
	// ErrOutcomeUnknown means that a write may or may not have been applied. To find out, repeat it
	// with [Error.RequestID]. Once that ID has expired, a repeat fails in the same way: read the record.
	ErrOutcomeUnknown = errors.New("etalon: the outcome is unknown")
)

const (
	errorDomain          = "etalon.dev"
	reasonOutcomeUnknown = "OUTCOME_UNKNOWN"
	reasonOverloaded     = "OVERLOADED"
	reasonRequestExpired = "REQUEST_EXPIRED"

	// A router of version 0.2.0 reports the calls that came later with this text, and with no reason of their own.
	unknownCall = "the request has no call, or one that this router does not support"
)

var kindOfReason = map[string]error{
	"KEY_EXISTS":         ErrKeyExists,
	"KEY_NOT_FOUND":      ErrKeyNotFound,
	"CONDITION_FAILED":   ErrConditionFailed,
	"FUNCTION_FAILED":    ErrFunctionFailed,
	"FUNCTION_LIMIT":     ErrFunctionLimit,
	"UNKNOWN_FUNCTION":   ErrUnknownFunction,
	"UNKNOWN_SPACE":      ErrUnknownSpace,
	"TOO_LARGE":          ErrTooLarge,
	"NOT_A_NUMBER":       ErrNotANumber,
	"COUNTER_OVERFLOW":   ErrCounterOverflow,
	"CURSOR_EXPIRED":     ErrCursorExpired,
	"HISTORY_CHANGED":    ErrHistoryChanged,
	"CHANGES_DISABLED":   ErrChangesDisabled,
	reasonOutcomeUnknown: ErrOutcomeUnknown,
}

// An Error describes a failed call. Use errors.Is for its kind and errors.As for its fields. If the
// call ended by cancellation or at its deadline, it also matches context.Canceled or
// context.DeadlineExceeded.
type Error struct {
	Code         codes.Code // The gRPC status code.
	Reason       string     // The specific cause, such as "KEY_EXISTS". May be empty.
	Message      string     // An explanation for people. The text may change between versions.
	Condition    int        // With ErrConditionFailed: the index of the condition.
	FunctionCode string     // With ErrFunctionFailed: the code that the function gave, if any.
	Traceback    string     // The Lua stack of a function that raised an error.
	RequestID    RequestID  // With ErrOutcomeUnknown: the ID of the write, with its expiry.

	kind, cause    error
	unexecuted     bool   // The router rejected the stream before it read any call.
	rejectedSecret uint64 // The version of the Secret that the router rejected, or 0.
	abandoned      bool   // The client cancelled the attempt, because its router was frozen.
	timeMillis     int64  // With REQUEST_EXPIRED: the collection time.
}

func (e *Error) Error() string { return "etalon: " + e.describe() }

// Is reports whether target is the kind of e.
func (e *Error) Is(target error) bool { return e.kind != nil && target == e.kind }

// Unwrap returns the error of the context or of encoding/json that caused e, or nil.
func (e *Error) Unwrap() error { return e.cause }

// GRPCStatus makes status.Code and status.FromError work on e.
func (e *Error) GRPCStatus() *status.Status { return status.New(e.Code, e.Message) }

// FunctionCode returns the code with which a stored function failed, or "" for any other error or nil.
func FunctionCode(err error) string {
	if e, ok := errors.AsType[*Error](err); ok {
		return e.FunctionCode
	}
	return ""
}

func (e *Error) describe() string {
	switch {
	case e.FunctionCode != "":
		return fmt.Sprintf("%s: %s: %s", e.Reason, e.FunctionCode, e.Message)
	case e.Reason != "":
		return fmt.Sprintf("%s: %s", e.Reason, e.Message)
	}
	return fmt.Sprintf("%s: %s", e.Code, e.Message)
}

func newError(code codes.Code, reason, message string, metadata map[string]string) *Error {
	e := &Error{Code: code, Reason: reason, Message: message, FunctionCode: metadata["code"], Traceback: metadata["traceback"], kind: kindOfReason[reason]}
	e.Condition, _ = strconv.Atoi(metadata["condition"]) // Other errors have no index.
	if reason == reasonRequestExpired {
		e.timeMillis, _ = strconv.ParseInt(metadata["time_millis"], 10, 64) // Without it, the error is final.
	}
	switch {
	case e.kind != nil:
	case code == codes.InvalidArgument || code == codes.OutOfRange:
		e.kind = ErrInvalidArgument
	case code == codes.DeadlineExceeded:
		e.kind = ErrDeadlineExceeded
	case code == codes.Unauthenticated:
		e.kind = ErrUnauthenticated
	case code == codes.PermissionDenied:
		e.kind = ErrPermissionDenied
	case code == codes.Unimplemented && reason == "":
		e.Message = "the server has no etalon.api.v1.Store service: check the address, or upgrade the router"
	}
	return e
}

func fromProto(e *storepb.Error) *Error {
	if codes.Code(e.Code) == codes.InvalidArgument && e.Message == unknownCall {
		return &Error{Code: codes.Unimplemented, Message: "this operation or option needs routers of version 0.3.0 or later: upgrade the collection"}
	}
	return newError(codes.Code(e.Code), e.Reason, e.Message, e.Metadata)
}

func fromGRPC(err error) *Error {
	s := status.Convert(err)
	for _, detail := range s.Details() {
		if info, ok := detail.(*errdetails.ErrorInfo); ok && info.Domain == errorDomain {
			return newError(s.Code(), info.Reason, s.Message(), info.Metadata)
		}
	}
	return newError(s.Code(), "", s.Message(), nil)
}

func invalidArgument(format string, args ...any) *Error {
	return newError(codes.InvalidArgument, "MALFORMED", fmt.Sprintf(format, args...), nil)
}

func closedError() *Error {
	return &Error{Code: codes.Canceled, Message: "the client is closed", kind: ErrClosed}
}

// retryable reports whether another attempt may succeed.
func (e *Error) retryable() bool {
	switch e.Code {
	case codes.Unavailable, codes.Aborted, codes.Canceled, codes.DeadlineExceeded:
		return true
	case codes.Internal:
		// gRPC reports a stream that a proxy has reset in this way.
		return e.Reason == ""
	}
	return e.Reason == reasonOverloaded
}

// inconclusive reports whether an attempt that the router failed with e may have been applied.
func (e *Error) inconclusive() bool {
	switch e.Code {
	case codes.Canceled, codes.DeadlineExceeded, codes.Internal, codes.Unknown:
		return true
	case codes.Unavailable:
		return e.Reason == "" || e.kind == ErrOutcomeUnknown
	}
	return false
}

// definitive reports whether e is the result of executing a write. The shard checks the request ID
// first, so such a result also holds for all earlier attempts.
func (e *Error) definitive() bool {
	switch e.kind {
	case ErrKeyExists, ErrKeyNotFound, ErrConditionFailed, ErrFunctionFailed, ErrFunctionLimit, ErrNotANumber, ErrCounterOverflow:
		return true
	}
	return false
}

// rejectsRequest reports whether e blames the request itself, and not the moment at which it was sent.
func (e *Error) rejectsRequest() bool {
	switch e.Code {
	case codes.InvalidArgument, codes.OutOfRange, codes.NotFound, codes.FailedPrecondition:
		return true
	}
	return e.rejectsClient()
}

// rejectsClient reports whether the server will not serve this client at all.
func (e *Error) rejectsClient() bool {
	return e.Code == codes.Unimplemented || e.Code == codes.Unauthenticated || e.Code == codes.PermissionDenied
}
