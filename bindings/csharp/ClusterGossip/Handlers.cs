using System;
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
