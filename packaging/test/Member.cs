// The C# member of the cluster of `make dist-test`. member.c says what it does.
using System;
using System.Linq;
using ClusterGossip;
using ClusterGossip.Protobuf;
using Google.Protobuf.WellKnownTypes;

internal static class Program
{
    private static void Main(string[] arguments)
    {
        var settings = new NodeSettings
        {
            ["cluster"] = "dist-test",
            ["bind"] = "127.0.0.1:0",
            ["seeds"] = arguments[2],
        };
        using (var node = new Node(settings))
        {
            node.Set("name", arguments[0]);
            node.Set("time", new Timestamp { Seconds = 5 });
            if (node.GetMessages<Timestamp>("time").First().Value.Seconds != 5)
            {
                throw new InvalidOperationException("the message is another one");
            }
            Console.WriteLine("at " + node.Address);
            using (var changes = node.Changes(new ChangeFilter { Key = "name", Initial = true }))
            {
                foreach (Change change in changes)
                {
                    var found = node.Get("name");
                    if (found.Count >= int.Parse(arguments[1]))
                    {
                        var names = found.Values.Select(entry => entry.As<string>());
                        Console.WriteLine("sees " + string.Join(" ", names));
                        break;
                    }
                }
            }
            Console.In.ReadToEnd();
        }
    }
}
