// Times the calls that run.py asks for, in C#. README.md has the protocol.
using System;
using System.Collections.Generic;
using System.Diagnostics;
using System.Globalization;
using System.Linq;
using System.Text;
using System.Text.Json;
using System.Text.Json.Serialization.Metadata;

namespace ClusterGossip.Bench
{
    /// <summary>The type of the JSON texts of table.py.</summary>
    internal sealed class Document
    {
        public List<Item> Items { get; set; }
    }

    internal sealed class Item
    {
        public int Id { get; set; }
        public string Name { get; set; }
        public bool Active { get; set; }
        public double Score { get; set; }
        public List<string> Tags { get; set; }
    }

    internal static class Worker
    {
        private static readonly JsonSerializerOptions Web =
            new JsonSerializerOptions(JsonSerializerDefaults.Web)
            {
                TypeInfoResolver = new DefaultJsonTypeInfoResolver(),
            };

        private static void Main(string[] arguments)
        {
            using Node node = Node.Join(arguments[0]);
            node.Codecs.RegisterJson(
                "application/json", (JsonTypeInfo<Document>)Web.GetTypeInfo(typeof(Document)));
            while (Console.ReadLine() is string line)
            {
                string[] words = line.Split('\t');
                Action call = Prepare(node, words[0], words[1], Encoding.UTF8.GetBytes(words[2]));
                long start = Stopwatch.GetTimestamp();
                for (int left = int.Parse(words[3], CultureInfo.InvariantCulture); left > 0; left--)
                {
                    call();
                }
                Console.WriteLine((long)Stopwatch.GetElapsedTime(start).TotalNanoseconds);
            }
        }

        private static Action Prepare(Node node, string operation, string key, byte[] value)
        {
            Document document = value.FirstOrDefault() == '{' ? Decode(value) : new Document();
            return operation switch
            {
                "encode" => () => JsonSerializer.SerializeToUtf8Bytes(document, Web),
                "decode" => () => Decode(value),
                "set" => () => node.Set(key, value),
                "set-delete" => () => _ = node.Set(key, value) + node.DeleteSeq(key),
                "set-json" => () => node.SetValue(key, document),
                "get" => () => node.Get("peer", key),
                "get-all" => () => node.Get(key),
                "get-json" => () => _ = node.SharedValue(key, document).Items.Count,
                "share" => () => node.Share(key, value),
                "flag" => () => node.SharedValue(key, false),
                "prefix" => () => node.Entries(key),
                "shared-prefix" => () => node.SharedEntries(key),
                "view-open" => () => node.ViewPrefix(key).Dispose(),
                "view-count" => Counting(node.ViewPrefix(key)),
                "shared-view-count" => Counting(node.ViewShared(key)),
                "events" => () => ReadEvents(node, key),
                "append" => () => node.Append(key, value, 10),
                "journal" => () => node.ReadJournal("peer", key),
                "send" => () => node.Send(key, value),
                "request" => () => node.RequestAsync(key, value, "peer").Wait(),
                "merged" => () => node.Merged(key, Merge.Sum),
                "members" => () => node.Members(),
                "owns" => () => node.Owns(key),
                "leader" => () => node.Leader(key),
                "pick" => Picking(node.Service(key)),
                "pick-key" => Picking(node.Service(key), Encoding.UTF8.GetString(value)),
                "metrics" => () => node.MetricsText(),
                _ => throw new ArgumentException("unknown operation " + operation),
            };
        }

        private static Document Decode(byte[] text) =>
            JsonSerializer.Deserialize<Document>(text, Web);

        private static Action Counting<T>(IReadOnlyCollection<T> view) => () => _ = view.Count;

        private static Action Picking(GossipService service) => () => service.Pick();

        private static Action Picking(GossipService service, string key) => () => service.Pick(key);

        private static void ReadEvents(Node node, string prefix)
        {
            using Changes changes =
                node.Changes(new ChangeFilter { Prefix = prefix, Initial = true });
            _ = changes.ToBlockingEnumerable().First(it => it.Kind == ChangeKind.InitialDone);
        }
    }
}
