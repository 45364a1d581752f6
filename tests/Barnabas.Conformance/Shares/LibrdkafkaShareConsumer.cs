using System.Runtime.InteropServices;
using Barnabas.Shared;

namespace Barnabas.Conformance.Shares;

/// <summary>
/// The share consumer of librdkafka with explicit acknowledgements. Confluent.Kafka ships the library, but has no class for this part of
/// it. Owned by one thread.
/// </summary>
internal sealed partial class LibrdkafkaShareConsumer : IDisposable
{
    private const string Library = "librdkafka";
    private const int PollMs = 100;

    private readonly nint _handle;

    // The package's default build for Linux needs a version of libsasl2 that Debian lacks. Its other build has no such dependency.
    static LibrdkafkaShareConsumer() =>
        NativeLibrary.SetDllImportResolver(typeof(LibrdkafkaShareConsumer).Assembly, (name, assembly, path) =>
            name == Library && NativeLibrary.TryLoad($"centos8-{Library}", assembly, path, out var handle) ? handle : 0
        );

    /// <summary>Creates the consumer and subscribes to a topic.</summary>
    public LibrdkafkaShareConsumer(string bootstrap, string group, string topic)
    {
        var (config, error) = (NewConfig(), new byte[512]);
        (string, string)[] settings =
        [
            ("bootstrap.servers", bootstrap),
            ("group.id", group),
            ("share.acknowledgement.mode", "explicit"),
            ("log_level", "0"),
        ];
        foreach (var (key, value) in settings)
        {
            Assert.Equal(0, SetConfig(config, key, value, error, (nuint)error.Length));
        }

        _handle = NewConsumer(config, error, (nuint)error.Length);
        Assert.True(_handle != 0, System.Text.Encoding.UTF8.GetString(error).TrimEnd('\0'));
        var topics = NewList(1);
        AddToList(topics, topic, -1);
        Assert.Equal(0, Subscribe(_handle, topics));
        DestroyList(topics);
    }

    /// <summary>Polls once, and commits the acknowledgement that the handler returns for each value and delivery count.</summary>
    /// <returns>Whether there were records, and the brokers have confirmed all their acknowledgements.</returns>
    public bool Poll(Func<string, int, sbyte> handle)
    {
        AssertNoError(Poll(_handle, PollMs, out var messages));
        if (messages == 0)
        {
            return false;
        }

        HashSet<int> partitions = [];
        for (nuint i = 0; i < CountMessages(messages); i++)
        {
            var pointer = GetMessage(messages, i);
            var message = Marshal.PtrToStructure<Message>(pointer);
            Assert.Equal(0, message.Error);
            partitions.Add(message.Partition);
            var type = handle(Marshal.PtrToStringUTF8(message.Value, (int)message.ValueLength), GetDeliveryCount(pointer));
            Assert.Equal(0, Acknowledge(_handle, pointer, type));
        }

        DestroyMessages(messages);
        AssertNoError(Commit(_handle, (int)Polling.Limit.TotalMilliseconds, out var results));
        if (results == 0)
        {
            return false;
        }

        var list = Marshal.PtrToStructure<PartitionList>(results);
        var confirmed = Enumerable
            .Range(0, list.Count)
            .Select(index => Marshal.PtrToStructure<PartitionResult>(list.Elements + (index * Marshal.SizeOf<PartitionResult>())))
            .Where(result => result.Error == 0)
            .Select(result => result.Partition)
            .ToList();
        DestroyList(results);
        return partitions.IsSubsetOf(confirmed);
    }

    public void Dispose()
    {
        AssertNoError(Close(_handle));
        AssertNoError(Destroy(_handle));
    }

    private static void AssertNoError(nint error) => Assert.Null(error == 0 ? null : Marshal.PtrToStringUTF8(DescribeError(error)));

    [LibraryImport(Library, EntryPoint = "rd_kafka_conf_new")]
    private static partial nint NewConfig();

    [LibraryImport(Library, EntryPoint = "rd_kafka_conf_set", StringMarshalling = StringMarshalling.Utf8)]
    private static partial int SetConfig(nint config, string key, string value, [Out] byte[] error, nuint errorSize);

    [LibraryImport(Library, EntryPoint = "rd_kafka_topic_partition_list_new")]
    private static partial nint NewList(int capacity);

    [LibraryImport(Library, EntryPoint = "rd_kafka_topic_partition_list_add", StringMarshalling = StringMarshalling.Utf8)]
    private static partial nint AddToList(nint list, string topic, int partition);

    [LibraryImport(Library, EntryPoint = "rd_kafka_topic_partition_list_destroy")]
    private static partial void DestroyList(nint list);

    [LibraryImport(Library, EntryPoint = "rd_kafka_share_consumer_new")]
    private static partial nint NewConsumer(nint config, [Out] byte[] error, nuint errorSize);

    [LibraryImport(Library, EntryPoint = "rd_kafka_share_subscribe")]
    private static partial int Subscribe(nint consumer, nint topics);

    [LibraryImport(Library, EntryPoint = "rd_kafka_share_poll")]
    private static partial nint Poll(nint consumer, int timeoutMs, out nint messages);

    [LibraryImport(Library, EntryPoint = "rd_kafka_messages_count")]
    private static partial nuint CountMessages(nint messages);

    [LibraryImport(Library, EntryPoint = "rd_kafka_messages_get")]
    private static partial nint GetMessage(nint messages, nuint index);

    [LibraryImport(Library, EntryPoint = "rd_kafka_messages_destroy")]
    private static partial void DestroyMessages(nint messages);

    [LibraryImport(Library, EntryPoint = "rd_kafka_message_delivery_count")]
    private static partial short GetDeliveryCount(nint message);

    [LibraryImport(Library, EntryPoint = "rd_kafka_share_acknowledge_type")]
    private static partial int Acknowledge(nint consumer, nint message, int type);

    [LibraryImport(Library, EntryPoint = "rd_kafka_share_commit_sync")]
    private static partial nint Commit(nint consumer, int timeoutMs, out nint results);

    [LibraryImport(Library, EntryPoint = "rd_kafka_share_consumer_close")]
    private static partial nint Close(nint consumer);

    [LibraryImport(Library, EntryPoint = "rd_kafka_share_destroy")]
    private static partial nint Destroy(nint consumer);

    [LibraryImport(Library, EntryPoint = "rd_kafka_error_string")]
    private static partial nint DescribeError(nint error);

    /// <summary>The first fields of rd_kafka_message_t.</summary>
    [StructLayout(LayoutKind.Sequential)]
    private readonly record struct Message(int Error, nint Topic, int Partition, nint Value, nuint ValueLength);

    /// <summary>rd_kafka_topic_partition_list_t.</summary>
    [StructLayout(LayoutKind.Sequential)]
    private readonly record struct PartitionList(int Count, int Capacity, nint Elements);

    /// <summary>rd_kafka_topic_partition_t.</summary>
    [StructLayout(LayoutKind.Sequential)]
    private readonly record struct PartitionResult(
        nint Topic,
        int Partition,
        long Offset,
        nint Metadata,
        nuint MetadataLength,
        nint Opaque,
        int Error,
        nint Private
    );
}
