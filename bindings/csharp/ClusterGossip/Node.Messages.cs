using System;
using System.Collections.Generic;
using System.Threading;
using System.Threading.Tasks;
using ClusterGossip.Interop;

namespace ClusterGossip
{
    /// <content>Direct messages and requests.</content>
    public sealed partial class Node : IMessages
    {
        /// <summary>
        /// Enumerates a topic's messages. <see cref="Change.Member"/> is the sender, and
        /// <see cref="Change.Gap"/> reports a loss. With <paramref name="replies"/>, the listener
        /// also receives requests, and must <see cref="Reply"/> to them.
        /// </summary>
        public Changes Listen(string topic, bool noSelf = false, bool replies = false,
            CancellationToken cancellationToken = default) =>
            Changes(Listener(topic, noSelf, replies), cancellationToken);

        /// <summary>Like <see cref="Listen"/>, but calls a handler for each message.</summary>
        public Subscription OnMessage(string topic, Action<Change> handler, bool noSelf = false) =>
            Subscribe(Listener(topic, noSelf, false), handler);

        /// <summary>
        /// Replies to each request with the handler's result. An exception fails the request.
        /// </summary>
        public Subscription OnRequest(string topic, Func<Change, object?> handler) =>
            Serve(topic, Handlers.Replying(handler), false);

        /// <inheritdoc cref="OnRequest(string, Func{Change, object})"/>
        public Subscription OnRequest<T>(string topic, Func<Change, Task<T>> handler) =>
            Serve(topic, handler, false);

        /// <summary>Returns the IDs of the members that listen to a topic.</summary>
        public IReadOnlyList<string> Listeners(string topic) =>
            Calls.gossip_listeners(this, topic ?? throw new ArgumentNullException(nameof(topic)))
                .ConvertAll(row => row.Second);

        /// <summary>Like <see cref="Listeners"/>, plus dead members within their grace.</summary>
        public IReadOnlyList<string> ListenersWithGrace(string topic) =>
            Calls.gossip_listeners_with_grace(this, topic).ConvertAll(row => row.Second);

        /// <summary>
        /// Sends to all listeners, to any one, or to a member, and returns the number of receivers.
        /// Never waits. If the buffer is full, call <see cref="WaitSendRoom"/> and send again.
        /// </summary>
        public int Send(string topic, object value, string? to = null, bool anyOne = false,
            bool noSelf = false)
        {
            NewValue made = NewValue.Of(value, Codecs);
            return Calls.gossip_send(this, to, topic, (int)made.Kind, made.TypeUrl,
                made.Content, SendFlags(anyOne, noSelf));
        }

        /// <summary>
        /// Sends to a member. If the member is dead but within its <c>message_grace</c>, queues the
        /// message and returns 0, even if this node is a backplane.
        /// </summary>
        public int SendWithGrace(string topic, object value, string to)
        {
            NewValue made = NewValue.Of(value, Codecs);
            return Calls.gossip_send(this, to ?? throw new ArgumentNullException(nameof(to)), topic,
                (int)made.Kind, made.TypeUrl, made.Content, Constants.SendWithGrace);
        }

        /// <summary>
        /// Sends a request to any one listener, or to a member, and returns the reply. Fails with
        /// NotFound if no handler received the request, RequestFailed if the handler failed, or
        /// Timeout. The timeout is 5 s by default, and at most 60 s.
        /// </summary>
        public async Task<Entry> RequestAsync(string topic, object value, string? to = null,
            bool noSelf = false, TimeSpan? timeout = null,
            CancellationToken cancellationToken = default)
        {
            cancellationToken.ThrowIfCancellationRequested();
            using Watch watch = Ask(topic, value, to, SendFlags(to == null, noSelf), timeout);
            await watch.WaitAsync(0, null, cancellationToken).ConfigureAwait(false);
            return Calls.gossip_watch_reply(watch.Id, this)[0];
        }

        /// <summary>
        /// Sends a request to all listeners. Returns each one's outcome, also after the timeout.
        /// </summary>
        public async Task<IReadOnlyList<Reply>> RequestAllAsync(string topic, object value,
            bool noSelf = false, TimeSpan? timeout = null,
            CancellationToken cancellationToken = default)
        {
            cancellationToken.ThrowIfCancellationRequested();
            using Watch watch = Ask(topic, value, null, SendFlags(false, noSelf), timeout);
            await watch.WaitAsync(0, null, cancellationToken).ConfigureAwait(false);
            return Calls.gossip_watch_replies(watch.Id, this).ConvertAll(each => new Reply(each));
        }

        /// <summary>Replies to a request. False if it has expired or was answered.</summary>
        public bool Reply(Change request, object? value = null)
        {
            NewValue made = NewValue.Of(value ?? Array.Empty<byte>(), Codecs);
            return InTime(TryCalls.gossip_reply(this, request.Seq, (int)made.Kind,
                made.TypeUrl, made.Content));
        }

        /// <summary>Like <see cref="Reply"/>, but fails the request.</summary>
        public bool ReplyError(Change request, string reason) => InTime(Fail(request, reason));

        /// <summary>Waits until this node is synced and its peers know its listeners.</summary>
        public void WaitListening(TimeSpan? timeout = null,
            CancellationToken cancellationToken = default) =>
            Wait(Constants.WaitListening, 0, timeout, cancellationToken);

        /// <inheritdoc cref="WaitListening"/>
        public Task WaitListeningAsync(TimeSpan? timeout = null,
            CancellationToken cancellationToken = default) =>
            WaitAsync(Constants.WaitListening, 0, timeout, cancellationToken);

        /// <summary>Waits until all messages sent so far are acknowledged or dropped.</summary>
        public void WaitSent(TimeSpan? timeout = null,
            CancellationToken cancellationToken = default) =>
            Wait(Constants.WaitSent, 0, timeout, cancellationToken);

        /// <inheritdoc cref="WaitSent"/>
        public Task WaitSentAsync(TimeSpan? timeout = null,
            CancellationToken cancellationToken = default) =>
            WaitAsync(Constants.WaitSent, 0, timeout, cancellationToken);

        /// <summary>Waits until responsive receivers have queued all messages so far.</summary>
        public void WaitDelivered(TimeSpan? timeout = null,
            CancellationToken cancellationToken = default) =>
            Wait(Constants.WaitDelivered, 0, timeout, cancellationToken);

        /// <inheritdoc cref="WaitDelivered"/>
        public Task WaitDeliveredAsync(TimeSpan? timeout = null,
            CancellationToken cancellationToken = default) =>
            WaitAsync(Constants.WaitDelivered, 0, timeout, cancellationToken);

        /// <summary>Waits until this node is synced and can buffer this many bytes.</summary>
        public void WaitSendRoom(int size, TimeSpan? timeout = null,
            CancellationToken cancellationToken = default) => Wait(Constants.WaitSendRoom,
                (ulong)Arguments.Size(size, nameof(size)), timeout, cancellationToken);

        /// <inheritdoc cref="WaitSendRoom"/>
        public Task WaitSendRoomAsync(int size, TimeSpan? timeout = null,
            CancellationToken cancellationToken = default) => WaitAsync(Constants.WaitSendRoom,
                (ulong)Arguments.Size(size, nameof(size)), timeout, cancellationToken);

        /// <summary>
        /// Waits for one of the C API's <c>GOSSIP_WAIT_*</c> goals on behalf of the SignalR
        /// package. Not intended for applications.
        /// </summary>
        [System.ComponentModel.EditorBrowsable(System.ComponentModel.EditorBrowsableState.Never)]
        public async Task WaitForGoalAsync(int wait, ulong number, string? topic,
            CancellationToken cancellationToken)
        {
            using Watch watch = Watch.Goal(this, wait, number, topic);
            await watch.WaitAsync(0, null, cancellationToken).ConfigureAwait(false);
        }

        private static ChangeFilter Listener(string topic, bool noSelf, bool replies) =>
            new ChangeFilter
            {
                Key = topic,
                Listen = (noSelf ? Constants.SubNoSelf : 0) | (replies ? Constants.SubReplies : 0)
                    // The thread of a UI or a game loop must not wait for the network.
                    | (SynchronizationContext.Current != null ? Constants.SubNoWait : 0),
            };

        private static uint SendFlags(bool anyOne, bool noSelf) =>
            (anyOne ? Constants.SendAny : 0) | (noSelf ? Constants.SendNoSelf : 0);

        private static bool InTime(int status)
        {
            Errors.Check(status == (int)GossipStatus.Timeout ? 0 : status);
            return status == 0;
        }

        private static TimeSpan RequestTimeout(TimeSpan? timeout)
        {
            if (timeout <= TimeSpan.Zero || timeout > TimeSpan.FromSeconds(60))
            {
                throw new ArgumentOutOfRangeException(nameof(timeout), timeout,
                    "a request's timeout must be from 1 ms to 60 s");
            }
            return timeout ?? TimeSpan.FromSeconds(5);
        }

        private Watch Ask(string topic, object value, string? to, uint flags, TimeSpan? timeout)
        {
            TimeSpan limit = RequestTimeout(timeout);
            NewValue made = NewValue.Of(value, Codecs);
            return new Watch(this, Calls.gossip_watch_request(this, to, topic, (int)made.Kind,
                made.TypeUrl, made.Content, flags, limit));
        }

        private int Fail(Change request, string reason) => TryCalls.gossip_reply_error(
            this, request.Seq, System.Text.Encoding.UTF8.GetBytes(reason));

        private Subscription Serve<T>(string topic, Func<Change, Task<T>> handler, bool noSelf)
        {
            Arguments.RefuseNull(handler == null, nameof(handler));
            return Subscribe(Listener(topic, noSelf, true),
                request => request.Gap ? Task.CompletedTask : ServeAsync(request, handler!));
        }

        private async Task ServeAsync<T>(Change request, Func<Change, Task<T>> handler)
        {
            try
            {
                T result = await handler(request).ConfigureAwait(false);
                _ = request.Seq != 0 && Reply(request, result);
            }
            catch (Exception error)
            {
                _ = Fail(request, error.GetType().Name + ": " + error.Message);
                throw;
            }
        }
    }
}
