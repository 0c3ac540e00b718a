using System;
using System.Collections.Generic;
using System.Threading;
using System.Threading.Tasks;

namespace ClusterGossip
{
    /// <summary>
    /// Messages and requests of a <see cref="Node"/>, for code whose tests use a fake.
    /// <see cref="GossipMessagesExtensions"/> adds the other forms of handlers.
    /// </summary>
    [System.Diagnostics.CodeAnalysis.SuppressMessage(
        "Naming", "CA1716", Justification = "The parameters have the same names as in Node.")]
    public interface IMessages
    {
        /// <inheritdoc cref="Node.Send"/>
        int Send(string topic, object value, string? to = null, bool anyOne = false,
            bool noSelf = false);

        /// <inheritdoc cref="Node.SendByKey"/>
        int SendByKey(string topic, string key, object value, bool noSelf = false);

        /// <inheritdoc cref="Node.RequestByKeyAsync"/>
        Task<Entry> RequestByKeyAsync(string topic, string key, object value, bool noSelf = false,
            TimeSpan? timeout = null, CancellationToken cancellationToken = default);

        /// <inheritdoc cref="Node.RequestAsync"/>
        Task<Entry> RequestAsync(string topic, object value, string? to = null,
            bool noSelf = false, TimeSpan? timeout = null,
            CancellationToken cancellationToken = default);

        /// <inheritdoc cref="Node.RequestAllAsync"/>
        Task<IReadOnlyList<Reply>> RequestAllAsync(string topic, object value,
            bool noSelf = false, TimeSpan? timeout = null,
            CancellationToken cancellationToken = default);

        /// <inheritdoc cref="Node.OnMessage(string, Action{Change}, bool)"/>
        Subscription OnMessage(string topic, Func<Change, Task> handler, bool noSelf = false);

        /// <inheritdoc cref="Node.OnRequest(string, Func{Change, object})"/>
        Subscription OnRequest<T>(string topic, Func<Change, Task<T>> handler);

        /// <inheritdoc cref="Node.Listeners"/>
        IReadOnlyList<string> Listeners(string topic);

        /// <inheritdoc cref="Node.WaitListening"/>
        Task WaitListeningAsync(TimeSpan? timeout = null,
            CancellationToken cancellationToken = default);

        /// <inheritdoc cref="Node.WaitSent"/>
        Task WaitSentAsync(TimeSpan? timeout = null, CancellationToken cancellationToken = default);

        /// <inheritdoc cref="Node.WaitDelivered"/>
        Task WaitDeliveredAsync(TimeSpan? timeout = null,
            CancellationToken cancellationToken = default);

        /// <inheritdoc cref="Node.WaitSendRoom"/>
        Task WaitSendRoomAsync(int size, TimeSpan? timeout = null,
            CancellationToken cancellationToken = default);
    }
}
