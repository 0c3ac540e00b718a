using System;
using System.Threading;
using System.Threading.Tasks;

namespace ClusterGossip
{
    /// <summary>
    /// The subscriptions of a <see cref="Node"/>, for code whose tests use a fake. The fake returns
    /// <see cref="Subscription.Create"/>, and calls the handler with a <see cref="Change"/> that
    /// the test has made.
    /// </summary>
    public interface IChangeSource
    {
        /// <inheritdoc cref="Node.Subscribe(ChangeFilter, Action{Change})"/>
        Subscription Subscribe(ChangeFilter filter, Action<Change> handler);

        /// <inheritdoc cref="Node.Subscribe(ChangeFilter, Func{Change, Task})"/>
        Subscription Subscribe(ChangeFilter filter, Func<Change, Task> handler);

        /// <inheritdoc cref="Node.Subscribe(ChangeFilter, Func{Change, CancellationToken, Task})"/>
        Subscription Subscribe(ChangeFilter filter, Func<Change, CancellationToken, Task> handler);
#if NET

        /// <inheritdoc cref="Node.Subscribe{T}(ChangeFilter, Func{Change, T}, bool)"/>
        // Not only an extension, to which the compiler would prefer the Action overload.
        sealed Subscription Subscribe<T>(ChangeFilter filter, Func<Change, T> handler) =>
            GossipHandlerExtensions.Subscribe(this, filter, handler);
#endif
    }
}
