using System;
using System.Collections.Generic;
using System.Linq;

namespace ClusterGossip.Tests
{
    /// <summary>Tests the arguments of bans and statistics.</summary>
    public sealed class ClusterTests : Fixture
    {
        public void BanIsAMethodWithOneParameterToo()
        {
            Node node = Open();
            new List<string> { "one", "two" }.ForEach(node.Ban);
            Check.Equal(new[] { "one", "two" }, node.GetBans().Select(ban => ban.Member));
            Check.Equal("one, banned by " + node.Id, node.GetBans()[0].ToString());
            Check.True(node.GetBans().All(ban => ban.Reason.Length == 0 && ban.Left == null),
                "the bans have neither a reason nor an end");
        }

        public void MisuseOfBansAndStatistics()
        {
            Node node = Open(new NodeSettings { ["id"] = "own" });
            GossipException own = Check.Throws<GossipException>(() => node.Ban("own"));
            Check.Equal(GossipStatus.InvalidArgument, own.Status);
            Check.Contains("itself", own.Message);
            node.Unban("nobody");
            node.DeleteStatistic("none");
            foreach (string wrong in new[] { "", "a\0b", new string('n', 256), "\ud800" })
            {
                Check.Equal(GossipStatus.InvalidArgument,
                    Check.Throws<GossipException>(() => node.Ban(wrong)).Status);
                Check.Equal(GossipStatus.InvalidArgument,
                    Check.Throws<GossipException>(() => node.SetStatistic(wrong, 1)).Status);
                Check.Equal(GossipStatus.InvalidArgument,
                    Check.Throws<GossipException>(() => node.DeleteStatistic(wrong)).Status);
            }
            Check.Equal(GossipStatus.InvalidArgument,
                Check.Throws<GossipException>(() => node.Unban("a\0b")).Status);
            Check.Throws<ArgumentNullException>(() => node.Ban(null));
            Check.Throws<ArgumentNullException>(() => node.Unban(null));
            Check.Throws<ArgumentNullException>(() => node.SetStatistic(null, 1));
            Check.Throws<ArgumentNullException>(() => node.DeleteStatistic(null));
            for (int index = 0; index < 1024; index++)
            {
                node.SetStatistic(index.ToString(), index);
            }
            Check.Contains("1024",
                Check.Throws<GossipLimitException>(() => node.SetStatistic("one more", 1)).Message);
            node.DeleteStatistic("5");
            node.SetStatistic("one more", 1);
            node.Kill();
            Check.Throws<ObjectDisposedException>(() => node.Ban("x"));
            Check.Throws<ObjectDisposedException>(() => node.Unban("x"));
            Check.Throws<ObjectDisposedException>(() => node.GetBans());
            Check.Throws<ObjectDisposedException>(() => node.SetStatistic("n", 1));
            Check.Throws<ObjectDisposedException>(() => node.DeleteStatistic("n"));
        }
    }
}
