using System;
using System.Threading;
using System.Threading.Tasks;
using ClusterGossip.Interop;

namespace ClusterGossip
{
    /// <content>Messages and requests by routing key.</content>
    public sealed partial class Node
    {
        /// <summary>
        /// Like <see cref="Send"/>, to the listening member that owns a routing key. Returns 1, or
        /// 0 if no member with a weight above 0 listens.
        /// </summary>
        public int SendByKey(string topic, string key, object value, bool noSelf = false)
        {
            NewValue made = NewValue.Of(value, Codecs);
            return Calls.gossip_send_by_key(this, RoutingKey(key), topic, (int)made.Kind,
                made.TypeUrl, made.Content, SendFlags(false, noSelf));
        }

        /// <summary>
        /// Like <see cref="RequestAsync"/>, to the listening member that owns a routing key. If it
        /// stops listening before it has started the request, the next owner gets the request.
        /// </summary>
        public async Task<Entry> RequestByKeyAsync(string topic, string key, object value,
            bool noSelf = false, TimeSpan? timeout = null,
            CancellationToken cancellationToken = default)
        {
            cancellationToken.ThrowIfCancellationRequested();
            using Watch watch = AskByKey(topic, key, value, noSelf, RequestTimeout(timeout));
            await watch.WaitAsync(0, null, cancellationToken).ConfigureAwait(false);
            return Calls.gossip_watch_reply(watch.Id, this)[0];
        }

        // A new array, because the value may occupy this thread's scratch buffer.
        private static byte[] RoutingKey(string key) =>
            System.Text.Encoding.UTF8.GetBytes(key ?? throw new ArgumentNullException(nameof(key)));

        private Watch AskByKey(string topic, string key, object value, bool noSelf,
            TimeSpan timeout)
        {
            NewValue made = NewValue.Of(value, Codecs);
            return new Watch(this, Calls.gossip_watch_request_by_key(this, RoutingKey(key), topic,
                (int)made.Kind, made.TypeUrl, made.Content, SendFlags(false, noSelf), timeout));
        }
    }
}
