#if NET
using System;
using System.Reflection;
using System.Runtime.CompilerServices;
using System.Runtime.Loader;
using System.Threading;
using System.Threading.Tasks;

namespace ClusterGossip.Tests
{
    /// <summary>Loads this program once more, as a plugin.</summary>
    public sealed class PluginTests : Fixture
    {
        public void PluginWithItsOwnBindingUnloads() => Unloads(true);

        public void PluginWithTheBindingOfItsHostUnloads() => Unloads(false);

        private static void Unloads(bool hasOwnBinding)
        {
            WeakReference context = RunPlugin(hasOwnBinding);
            Until("the plugin is unloaded", () =>
            {
                GC.Collect();
                GC.WaitForPendingFinalizers();
                return !context.IsAlive;
            });
        }

        [MethodImpl(MethodImplOptions.NoInlining)]
        private static WeakReference RunPlugin(bool hasOwnBinding)
        {
            AssemblyLoadContext context = new AssemblyLoadContext("plugin", true);
            if (hasOwnBinding)
            {
                context.LoadFromAssemblyPath(typeof(Node).Assembly.Location);
            }
            context.LoadFromAssemblyPath(typeof(PluginTests).Assembly.Location)
                .GetType(typeof(PluginTests).FullName)
                .GetMethod(nameof(UseNode), BindingFlags.NonPublic | BindingFlags.Static)
                .Invoke(null, null);
            context.Unload();
            return new WeakReference(context, true);
        }

        /// <summary>Starts both threads of the binding: for handlers, and for waits.</summary>
        private static void UseNode()
        {
            using CountdownEvent calls = new CountdownEvent(2);
            using Node node = new Node(new NodeSettings { Bind = "127.0.0.1:0" });
            node.Changed += (sender, change) => calls.Signal();
            node.Subscribe(change => Task.FromResult(calls.Signal()));
            node.Set("key", 1);
            Check.True(calls.Wait(Patience), "both handlers are called");
        }
    }
}
#endif
