using System;
using System.Reflection;
using System.Threading.Tasks;
using ClusterGossip.Interop;

namespace ClusterGossip
{
    /// <summary>Converts the forms of handlers to functions that return a task.</summary>
    internal static class Handlers
    {
        internal static Func<Change, Task> FromAction(Node? node, Action<Change> handler)
        {
            Arguments.RefuseNull(handler == null, nameof(handler));
            Action<Change> guarded = AsyncVoid.Guard(node, handler!, handler);
            return change =>
            {
                guarded(change);
                return Task.CompletedTask;
            };
        }

        /// <summary>Accepts each type of task. Any other result counts as completed.</summary>
        internal static Func<Change, Task> FromResult<T>(Func<Change, T> handler)
        {
            Arguments.RefuseNull(handler == null, nameof(handler));
#if NET
            if (handler is Func<Change, ValueTask> plain)
            {
                return AsTask(plain);
            }
            Type type = typeof(T);
            if (IsValueTask(type))
            {
                // This form of reflection survives trimming and ahead-of-time compilation.
                var asTask = (MethodInfo)type.GetMemberWithSameMetadataDefinitionAs(
                    typeof(ValueTask<>).GetMethod(nameof(ValueTask.AsTask))!);
                return change => (Task)asTask.Invoke(handler!(change), null)!;
            }
#endif
            return change => handler!(change) as Task ?? Task.CompletedTask;
        }

        /// <summary>Reports the failure of a handler's task, without waiting for it.</summary>
        internal static Action<Change> Observing(Node? node, Func<Change, Task> handler)
        {
            async Task ObserveAsync(Task task, Change change)
            {
                try
                {
                    await task.ConfigureAwait(false);
                }
                catch (Exception error)
                {
                    ReportFailure(node, error, change);
                }
            }
            return change => _ = ObserveAsync(handler(change), change);
        }

        /// <summary>The node is null behind a fake or wrapper, which lacks HandlerFailed.</summary>
        internal static void ReportFailure(Node? node, Exception error, Change change)
        {
            if (node == null)
            {
                Dispatcher.Report("a handler has failed", change, error);
            }
            else
            {
                node.ReportHandlerFailure(error, change);
            }
        }

        /// <summary>Awaits a result that is a task, which then stands for an empty reply.</summary>
        internal static Func<Change, Task<object?>> Replying(Func<Change, object?> handler)
        {
            Arguments.RefuseNull(handler == null, nameof(handler));
            return async request =>
            {
                object? result = handler!(request);
#if NET
                if (result is ValueTask pending)
                {
                    result = pending.AsTask();
                }
#endif
                if (result is Task task)
                {
                    await task.ConfigureAwait(false);
                    return null;
                }
                return result;
            };
        }
#if NET

        internal static bool IsValueTask(Type type) => type == typeof(ValueTask)
            || (type.IsGenericType && type.GetGenericTypeDefinition() == typeof(ValueTask<>));

        internal static Func<Change, Task> AsTask(Func<Change, ValueTask> handler)
        {
            ArgumentNullException.ThrowIfNull(handler);
            return change => handler(change).AsTask();
        }

        internal static Func<Change, Task<T>> AsTask<T>(Func<Change, ValueTask<T>> handler)
        {
            ArgumentNullException.ThrowIfNull(handler);
            return change => handler(change).AsTask();
        }
#endif
    }
}
