// The C# peer: one command a line on its standard input, one answer a line (../../README.md).

using System;
using System.Collections.Concurrent;
using System.Collections.Generic;
using System.Globalization;
using System.IO;
using System.Linq;
using System.Text;
using System.Text.RegularExpressions;
using ClusterGossip;
using ClusterGossip.Compat;

internal static class Peer
{
    private static readonly CultureInfo Invariant = CultureInfo.InvariantCulture;
    private static readonly Dictionary<string, Node> Nodes = new Dictionary<string, Node>();
    private static readonly Dictionary<string, Changes> Feeds = new Dictionary<string, Changes>();
    private static readonly Dictionary<string, IEnumerator<Change>> Events =
        new Dictionary<string, IEnumerator<Change>>();

    private static readonly Dictionary<string, Consensus> Watches =
        new Dictionary<string, Consensus>();

    private static readonly Dictionary<string, BlockingCollection<long>> Folds =
        new Dictionary<string, BlockingCollection<long>>();

    private static readonly Dictionary<string, BlockingCollection<string>> Views =
        new Dictionary<string, BlockingCollection<string>>();

    private static Leadership lead;

    private static void Main()
    {
        UTF8Encoding utf8 = new UTF8Encoding(false);
        // Not Console's own streams: those take the encoding from the locale.
        using (StreamWriter output = new StreamWriter(Console.OpenStandardOutput(), utf8))
        using (StreamReader input = new StreamReader(Console.OpenStandardInput(), utf8))
        {
            output.AutoFlush = true;
            output.NewLine = "\n";
            string line;
            while ((line = input.ReadLine()) != null)
            {
                string[] words = line.Split(' ').Select(Decode).ToArray();
                try
                {
                    output.WriteLine(Run(words[0], words[1], words.Skip(2).ToArray()) ?? "ok");
                }
                catch (GossipException error)
                {
                    output.WriteLine("error " + error.Name);
                }
                catch (ObjectDisposedException error)
                {
                    output.WriteLine("error " + ((GossipException)error.InnerException).Name);
                }
            }
        }
    }

    /// <summary>Executes a command. The answer null means "ok".</summary>
    private static string Run(string command, string name, string[] words)
    {
        Node node;
        Nodes.TryGetValue(name, out node);
        switch (command)
        {
            case "open":
                Open(name, words);
                return null;
            case "address":
                return node.Address;
            case "wait_members":
                node.WaitForMembers(int.Parse(words[0], Invariant));
                return null;
            case "wait_synced":
                node.WaitSynced();
                return null;
            case "state":
                return node.State.ToString().ToLowerInvariant();
            case "member":
                GossipMember member =
                    node.Members(departed: true).FirstOrDefault(each => each.Id == words[0]);
                return member == null ? "none" : member.Status.ToString().ToLowerInvariant();
            case "subscribe":
                Subscribe(node, words);
                return null;
            case "append":
                node.Append(words[0], Parse(words[1], words[2]), int.Parse(words[3], Invariant));
                return null;
            case "echo":
                node.OnRequest(words[0], request => request.Value);
                return null;
            case "request":
                return Show(node.RequestAsync(words[1], Parse(words[2], words[3]), words[0],
                    timeout: TimeSpan.FromSeconds(60)).GetAwaiter().GetResult().Value);
            case "journal":
                return OrElse(string.Join(" ", node.ReadJournal(words[0], words[1]).Select(
                    each => (each.Gap ? "gap " : "") + Show(each.Value))), "none");
            case "journal_delete":
                node.DeleteJournal(words[0]);
                return null;
            case "follow":
                Follow(node, words);
                return null;
            case "unsubscribe":
                Feeds[name].Dispose();
                return null;
            case "event":
                return Events[name].MoveNext() ? Show(Events[name].Current) : "closed";
            case "set":
                Set(node, words);
                return null;
            case "set_ttl":
                Set(node, words, TimeSpan.FromMilliseconds(int.Parse(words[3], Invariant)));
                return null;
            case "set_same":
                ulong before = node.GetOwn(words[0]).Seq;
                return Set(node, words, ifChanged: true) == before
                    ? null
                    : "error SEQUENCE_CHANGED";
            case "delete":
                node.Delete(words[0]);
                return null;
            case "get":
                Entry entry =
                    words[0] == "own" ? node.GetOwn(words[1]) : node.Get(words[0], words[1]);
                return entry == null ? "none" : Show(entry.Value);
            case "count":
                return node.Get(words[0]).Count.ToString(Invariant);
            case "reconfigure":
                node.Reconfigure(words[0], words[1]);
                return null;
            case "ban":
                node.Ban(words[0]);
                return null;
            case "ban_for":
                node.Ban(words[0], words[1],
                    TimeSpan.FromMilliseconds(int.Parse(words[2], Invariant)));
                return null;
            case "forget":
                node.Forget(words[0]);
                return null;
            case "merged":
                return Show(node.Merged(words[0], ParseMerge(words[1])));
            case "subscribe_merged":
                Feeds[words[0]] = node.MergedChanges(words[1], ParseMerge(words[2]));
                Events[words[0]] = Feeds[words[0]].GetEnumerator();
                return null;
            case "fold":
                Folds[words[0]] = new BlockingCollection<long>();
                node.OnFold<long>(words[1], Multiply, Folds[words[0]].Add);
                return null;
            case "folded":
                return Show(Folds[name].Take());
            case "view":
                View(node, words[0], words[1], words[2]);
                return null;
            case "viewed":
                return Views[name].Take();
            case "entries":
                IEnumerable<Entry> entries =
                    words[0] == "shared" ? node.SharedEntries(words[1]) : node.Entries(words[1]);
                return OrElse(string.Join(" ",
                    entries.Select(each => Encode(each.Member) + "/" + Encode(each.Key))), "none");
            case "rank":
                return Rank(node, words[0], int.Parse(words[1], Invariant),
                    OrElse(words[2], null), words[3] == "zones");
            case "unban":
                node.Unban(words[0]);
                return null;
            case "bans":
                string bans = string.Join(" ", node.GetBans().Select(
                    ban => (ban.Member + ":" + ban.By + ":" + ban.Reason).TrimEnd(':')));
                return OrElse(bans, "none");
            case "set_statistic":
                if (words[1] == "")
                {
                    node.DeleteStatistic(words[0]);
                }
                else
                {
                    node.SetStatistic(words[0], long.Parse(words[1], Invariant));
                }
                return null;
            case "statistic":
                return Statistic(node, words[0], words[1]);
            case "consensus":
                Watches[words[0]] = words.Length > 3
                    ? node.Consensus(new Agreement(words[1], words[2]).And(words[3], words[4]))
                    : node.Consensus(words[1], words.ElementAtOrDefault(2));
                return null;
            case "agreed":
                Entry agreed = Watches[name].Entry;
                return agreed == null ? "none" : Show(agreed.Value);
            case "wait_agreed":
                return Show(Watches[name].Wait().Value);
            case "next_agreed":
                return NextAgreed(Watches[name], int.Parse(words[0], Invariant));
            case "set_held":
                node.WaitHeld(Set(node, words));
                return null;
            case "topology":
                return string.Join(" ",
                    node.Topology().Members.Select(each => Encode(each.Id)));
            case "owners":
                return string.Join(" ", node.Owners(words[0], int.Parse(words[1], Invariant))
                    .Select(each => Encode(each.Id)));
            case "owns":
                return node.Owns(words[0]) ? "true" : "false";
            case "lead":
                lead = node.Lead(words[0], int.Parse(words[1], Invariant),
                    TimeSpan.FromMilliseconds(500));
                return null;
            case "leads":
                return lead != null && lead.TimeLeft > TimeSpan.Zero ? "true" : "false";
            case "resign":
                lead?.Dispose();
                return null;
            case "leader":
                GossipMember leader = node.Leader(words[0]);
                return leader == null ? "none" : Encode(leader.Id);
            case "share":
                node.Share(words[0], Parse(words[1], words[2]));
                return null;
            case "unshare":
                node.Unshare(words[0]);
                return null;
            case "get_shared":
                return Show(node.GetShared(words[0])?.Value);
            case "leave":
                node.Leave();
                return null;
            case "kill":
                node.Kill();
                return null;
            case "close":
                node.Dispose();
                return null;
            default:
                throw new ArgumentException("not a command: " + command);
        }
    }

    private static void Open(string name, string[] settings)
    {
        NodeSettings values = new NodeSettings();
        foreach (string setting in settings)
        {
            int sign = setting.IndexOf('=');
            values[setting.Substring(0, sign)] = setting.Substring(sign + 1);
        }
        Nodes[name] = new Node(values);
    }

    private static void Subscribe(Node node, string[] words)
    {
        string[] flags = words[4].Split(',');
        string key = OrElse(words[3], null);
        bool prefix = flags.Contains("prefix");
        Feeds[words[0]] = node.Changes(new ChangeFilter
        {
            Kinds = (ChangeKind)Enum.Parse(typeof(ChangeKind), words[1], ignoreCase: true),
            Member = OrElse(words[2], null),
            Key = prefix ? null : key,
            Prefix = prefix ? key : null,
            Initial = flags.Contains("initial"),
            NoSelf = flags.Contains("no_self"),
        });
        Events[words[0]] = Feeds[words[0]].GetEnumerator();
    }

    private static void Follow(Node node, string[] words)
    {
        IReadOnlyList<Entry> read =
            node.ReadJournal(words[2], words[1], 0, int.Parse(words[3], Invariant));
        Dictionary<string, ulong> after = new Dictionary<string, ulong>();
        foreach (Entry entry in read)
        {
            after[entry.Member] = entry.Seq;
        }
        Feeds[words[0]] = node.Follow(words[1], after);
        Events[words[0]] = Feeds[words[0]].GetEnumerator();
    }

    private static void View(Node node, string name, string what, string key)
    {
        BlockingCollection<string> steps = Views[name] = new BlockingCollection<string>();
        Action<Change> Note(string step) => change =>
            steps.Add($"{step} {Encode(change.Member)} {Encode(change.Key)} {Show(change.Value)}");
        Action<Change> added = Note("added"), changed = Note("changed"), removed = Note("removed");
        _ = what == "key" ? node.View(key, added, changed, removed)
            : what == "shared" ? node.ViewShared(key, added, changed, removed)
            : (IDisposable)node.ViewPrefix(key, added, changed, removed);
    }

    private static string Rank(Node node, string key, int count, string tag, bool zones)
    {
        return string.Join(" ", node.Owners(key, count, tag, zones).Select(each => Encode(each.Id)))
            + " " + node.OwnerPlace(key, count, tag, zones).ToString(Invariant)
            + (node.Owns(key, count, tag, zones) ? " true" : " false");
    }

    private static long Multiply(IReadOnlyDictionary<string, Entry> entries)
    {
        return entries.Values.Aggregate(1L, (product, entry) => product * (long)entry.Value);
    }

    private static string NextAgreed(Consensus watch, int timeoutMs)
    {
        try
        {
            return Show(watch.WaitNext(TimeSpan.FromMilliseconds(timeoutMs)).Value);
        }
        catch (GossipTimeoutException)
        {
            return "none";
        }
    }

    private static Merge ParseMerge(string word)
    {
        return (Merge)Enum.Parse(typeof(Merge), word.Replace("_", ""), ignoreCase: true);
    }

    private static object Parse(string kind, string word)
    {
        switch (kind)
        {
            case "bytes":
                return FromHex(word);
            case "text":
                return word;
            case "bool":
                return bool.Parse(word);
            case "int":
                return long.Parse(word, Invariant);
            case "double":
                return ParseDouble(word);
            case "json":
                return new Message("application/json", Encoding.UTF8.GetBytes(word));
            default:
                return new Message(kind.Substring("message:".Length), FromHex(word));
        }
    }

    private static ulong Set(Node node, string[] words, TimeSpan? ttl = null,
        bool ifChanged = false)
    {
        string key = words[0], kind = words[1], word = words[2];
        switch (kind)
        {
            case "bytes":
                return node.Set(key, FromHex(word), ttl, ifChanged);
            case "text":
                return node.Set(key, word, ttl, ifChanged);
            case "bool":
                return node.Set(key, bool.Parse(word), ttl, ifChanged);
            case "int":
                return node.Set(key, long.Parse(word, Invariant), ttl, ifChanged);
            case "json":
                return node.SetJson(key, word[0] == '[' ? ParseIntegers(word) : Json, ttl, ifChanged);
            case "double":
                return node.Set(key, ParseDouble(word), ttl, ifChanged);
            default:
                Message message = new Message(kind.Substring("message:".Length), FromHex(word));
                return node.Set(key, message, ttl, ifChanged);
        }
    }

    private static object ParseIntegers(string list)
    {
        return list.Trim('[', ']').Split(',').Select(each => long.Parse(each, Invariant)).ToList();
    }

    /// <summary>The one JSON object of the scenario, as C# writes it.</summary>
    private static readonly Dictionary<string, object> Json = new Dictionary<string, object>
    {
        { "a", new List<object> { 1, 2.5, true, null, "\u00e9" } },
    };

    private static string ShowJson(object value)
    {
        Dictionary<string, object> items = value as Dictionary<string, object>;
        List<object> list = value as List<object>;
        return items != null
                ? "{" + string.Join(",", items.Select(
                    each => "\"" + each.Key + "\":" + ShowJson(each.Value))) + "}"
            : list != null ? "[" + string.Join(",", list.Select(ShowJson)) + "]"
            : value is string ? "\"" + value + "\""
            : value == null ? "null"
            : Convert.ToString(value, Invariant).ToLowerInvariant();
    }

    private static string Show(object value)
    {
        byte[] bytes = value as byte[];
        Message message = value as Message;
        return value == null ? "none"
            : bytes != null ? "bytes " + ToHex(bytes)
            : message != null ? "message:" + message.TypeUrl + " " + ToHex(message.Value)
            : value is string ? "text " + Encode((string)value)
            : value is bool ? "bool " + ((bool)value ? "true" : "false")
            : value is Dictionary<string, object> || value is List<object>
                ? "json " + Encode(ShowJson(value))
            : value is long ? "int " + ((long)value).ToString(Invariant)
            : "double " + ShowDouble((double)value);
    }

    private static string Show(Change change)
    {
        string kind =
            Regex.Replace(change.Kind.ToString(), "(?<=[a-z])(?=[A-Z])", "_").ToLowerInvariant();
        string entry = kind + " " + Encode(change.Member) + " " + Encode(change.Key);
        switch (change.Kind)
        {
            case ChangeKind.EntryChanged:
            case ChangeKind.Appended:
                return entry + " " + Show(change.Value);
            case ChangeKind.EntryDeleted:
                return entry;
            case ChangeKind.Merged:
                return kind + " " + Encode(change.Key) + " " + Show(change.Value);
            case ChangeKind.Topology:
                return kind + " " + change.Topology.Members.Count + " " + change.Topology.Hash;
            default:
                return (change.Kind & ChangeKind.Members) != 0
                    ? kind + " " + Encode(change.Member)
                    : kind;
        }
    }

    private static string Statistic(Node node, string member, string name)
    {
        Gossip gossip = new ActorSystem(node).Cluster().Gossip;
        MemberHeartbeat heartbeat;
        long value;
        if (node.Get(member, GossipKeys.Heartbeat) == null
            || !gossip.GetState<MemberHeartbeat>(GossipKeys.Heartbeat).Result.TryGetValue(member,
                out heartbeat))
        {
            return "no_heartbeat";
        }
        bool found = heartbeat.ActorStatistics.ActorCount.TryGetValue(name, out value);
        return found ? value.ToString(Invariant) : "none";
    }

    /// <summary>
    /// .NET has its own names for infinity, and loses the sign of zero before .NET Core 3.0.
    /// </summary>
    private static double ParseDouble(string word)
    {
        switch (word)
        {
            case "nan":
                return double.NaN;
            case "inf":
                return double.PositiveInfinity;
            default:
                double number = double.Parse(word, Invariant);
                return number == 0 && word[0] == '-' ? -0.0 : number;
        }
    }

    /// <summary>G17 gives the same number back, which R does not on older frameworks.</summary>
    private static string ShowDouble(double number)
    {
        return double.IsNaN(number) ? "nan"
            : double.IsInfinity(number) ? (number > 0 ? "inf" : "-inf")
            : number == 0 && 1 / number < 0 ? "-0.0"
            : number.ToString("G17", Invariant);
    }

    private static string OrElse(string text, string other)
    {
        return text == "" ? other : text;
    }

    private static byte[] FromHex(string word)
    {
        IEnumerable<int> indices = Enumerable.Range(0, word.Length / 2);
        return indices.Select(index => Convert.ToByte(word.Substring(index * 2, 2), 16)).ToArray();
    }

    private static string ToHex(byte[] bytes)
    {
        return OrElse(string.Concat(bytes.Select(each => each.ToString("x2", Invariant))), "-");
    }

    private static string Encode(string text)
    {
        IEnumerable<string> characters = Encoding.UTF8.GetBytes(text).Select(each =>
            each > ' ' && each < 127 && each != '%' && each != '-'
                ? ((char)each).ToString()
                : "%" + each.ToString("X2", Invariant));
        return OrElse(string.Concat(characters), "-");
    }

    private static string Decode(string word)
    {
        if (word == "-")
        {
            return "";
        }
        // The words are ASCII, so that each character is a byte.
        string bytes = Regex.Replace(word, "%(..)", match =>
            ((char)Convert.ToByte(match.Groups[1].Value, 16)).ToString());
        return Encoding.UTF8.GetString(bytes.Select(each => (byte)each).ToArray());
    }
}
