// The C# member of test_protobuf.py.

using System;
using System.Linq;
using System.Threading;
using ClusterGossip;
using ClusterGossip.Protobuf;
using Google.Protobuf.WellKnownTypes;

internal static class ProtobufMember
{
    private static void Main()
    {
        using var node = new Node(new NodeSettings { ReadEnvironment = true });
        var message = new Duration { Seconds = 4 };
        node.Set("message", message);
        node.Set("any", Any.Pack(message));
        while (true)
        {
            Console.WriteLine(Sums(node, "message") + " " + Sums(node, "any"));
            Thread.Sleep(100);
        }
    }

    private static string Sums(Node node, string key) =>
        node.GetMessages<Duration>(key).Values.Sum(each => each.Seconds) + " "
            + node.GetMessages<Any>(key).Values.Sum(each => each.Unpack<Duration>().Seconds);
}
