using ClusterGossip.Protobuf;
using Google.Protobuf.WellKnownTypes;

namespace ClusterGossip.Tests
{
    /// <summary>Tests the package ClusterGossip.Protobuf.</summary>
    public sealed class ProtobufTests : Fixture
    {
        public void MessagesAreReadOnlyAsTheirType()
        {
            Node node = Open();
            using Changes changes = node.Changes();
            Duration value = new Duration { Seconds = 5 };
            node.Set("key", value);
            Check.Equal(value, node.GetMessages<Duration>("key")[node.Id]);
            Check.True(changes.Next().TryUnpack(out Duration found), "the change has it");
            Check.Equal(value, found);
            Check.Equal(0, node.GetMessages<Timestamp>("key").Count);
            node.Set("key", new Message(value.ToGossip().TypeUrl, new byte[] { 8 }));
            Check.Equal(0, node.GetMessages<Duration>("key").Count);
        }

        public void EveryReaderLooksInsideANestedAny()
        {
            ProtobufExtensions.Register<Duration>();
            Node node = Open();
            Duration value = new Duration { Seconds = 5 };
            foreach (Google.Protobuf.IMessage written in
                new Google.Protobuf.IMessage[] { value, Any.Pack(value) })
            {
                node.Set("key", written);
                Check.Equal(value, node.GetMessages<Duration>("key")[node.Id]);
                Check.Equal(value, node.GetOwn("key").As<Duration>());
                Check.Equal(Any.Pack(value), node.GetMessages<Any>("key")[node.Id]);
                Check.Equal(0, node.GetMessages<Timestamp>("key").Count);
            }
        }

        public void MapsAreSortedIfTheLibraryCan()
        {
            Struct one = new Struct(), other = new Struct();
            one.Fields["a"] = other.Fields["b"] = Value.ForBool(true);
            one.Fields["b"] = other.Fields["a"] = Value.ForBool(true);
            Node node = Open();
            var first = node.Set("key", one);
            Check.Equal(one, node.GetMessages<Struct>("key")[node.Id]);
            bool isSame = node.Set("key", other, ifChanged: true) == first;
            Check.Equal(
                typeof(Google.Protobuf.CodedOutputStream).GetProperty("Deterministic") != null,
                isSame);
        }

        public void RegisteredWrapperIsReadInBothForms()
        {
            ProtobufExtensions.Register<StringValue>();
            Node node = Open();
            node.Set("key", new StringValue { Value = "text" });
            Check.Equal("text", node.GetOwn("key").As<StringValue>().Value);
            Check.Equal("text", node.GetOwn("key").As<string>());
        }
    }
}
