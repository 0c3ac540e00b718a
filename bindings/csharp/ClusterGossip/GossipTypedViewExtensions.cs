using System;
using System.Threading.Tasks;

namespace ClusterGossip
{
    /// <summary>
    /// Views whose handlers get the dictionary's key and typed value, as in
    /// <c>added: (member, load) => ...</c>. The handler of a removal gets the last delivered value.
    /// </summary>
    public static class GossipTypedViewExtensions
    {
        /// <inheritdoc cref="Node.View{T}"/>
        public static GossipView<string, T> View<T>(this Node node,
            string key,
            Action<string, T>? added = null,
            Action<string, T>? changed = null,
            Action<string, T>? removed = null) =>
            Handle(node, node.View<T>(key), added, changed, removed);

        /// <inheritdoc cref="Node.ViewPrefix{T}"/>
        public static GossipView<(string Member, string Key), T> ViewPrefix<T>(this Node node,
            string prefix,
            Action<(string Member, string Key), T>? added = null,
            Action<(string Member, string Key), T>? changed = null,
            Action<(string Member, string Key), T>? removed = null) =>
            Handle(node, node.ViewPrefix<T>(prefix), added, changed, removed);

        /// <inheritdoc cref="Node.ViewShared{T}"/>
        public static GossipView<string, T> ViewShared<T>(this Node node,
            string prefix = "",
            Action<string, T>? added = null,
            Action<string, T>? changed = null,
            Action<string, T>? removed = null) =>
            Handle(node, node.ViewShared<T>(prefix), added, changed, removed);

        /// <inheritdoc cref="Node.View{T}"/>
        public static GossipView<string, T> View<T>(this Node node,
            string key,
            Func<string, T, Task>? added = null,
            Func<string, T, Task>? changed = null,
            Func<string, T, Task>? removed = null) =>
            Handle(node, node.View<T>(key), added, changed, removed);

        /// <inheritdoc cref="Node.ViewPrefix{T}"/>
        public static GossipView<(string Member, string Key), T> ViewPrefix<T>(this Node node,
            string prefix,
            Func<(string Member, string Key), T, Task>? added = null,
            Func<(string Member, string Key), T, Task>? changed = null,
            Func<(string Member, string Key), T, Task>? removed = null) =>
            Handle(node, node.ViewPrefix<T>(prefix), added, changed, removed);

        /// <inheritdoc cref="Node.ViewShared{T}"/>
        public static GossipView<string, T> ViewShared<T>(this Node node,
            string prefix = "",
            Func<string, T, Task>? added = null,
            Func<string, T, Task>? changed = null,
            Func<string, T, Task>? removed = null) =>
            Handle(node, node.ViewShared<T>(prefix), added, changed, removed);

        private static GossipView<TKey, T> Handle<TKey, T>(Node node, GossipView<TKey, T> view,
            Action<TKey, T>? added, Action<TKey, T>? changed, Action<TKey, T>? removed)
            where TKey : notnull
        {
            void Call(Change change)
            {
                if (view.Translate(change, out TKey key, out T value) is Change step)
                {
                    Handlers.Select(step, added, changed, removed)?.Invoke(key, value);
                }
            }

            if ((added ?? changed ?? removed) != null)
            {
                view.Subscription = node.SubscribeCall(view.Filter, Call, added, changed, removed);
            }
            return view;
        }

        private static GossipView<TKey, T> Handle<TKey, T>(Node node, GossipView<TKey, T> view,
            Func<TKey, T, Task>? added, Func<TKey, T, Task>? changed, Func<TKey, T, Task>? removed)
            where TKey : notnull
        {
            Task Call(Change change) =>
                (view.Translate(change, out TKey key, out T value) is Change step
                    ? Handlers.Select(step, added, changed, removed)?.Invoke(key, value)
                    : null) ?? Task.CompletedTask;

            if ((added ?? changed ?? removed) != null)
            {
                view.Subscription = node.Subscribe(view.Filter, new Func<Change, Task>(Call));
            }
            return view;
        }
    }
}
