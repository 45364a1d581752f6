using System.Buffers;
using System.Globalization;
using Barnabas.App.ClientConfig;
using Barnabas.App.Records;
using Barnabas.Base;
using Barnabas.Client;
using Barnabas.Client.Administering;
using Barnabas.Client.Reading;

namespace Barnabas.App.KafkaScripts;

/// <summary><c>kafka-console-consumer</c>. Stateless.</summary>
internal static class ConsoleConsumerTool
{
    private const int TopicPollIntervalMs = 100;

    public static KafkaTool Create() =>
        new(
            "kafka-console-consumer",
            """
            bootstrap-server= topic= include= group= from-beginning offset= partition= max-messages= timeout-ms= isolation-level= skip-message-on-error
            property= formatter-property= formatter= key-deserializer= value-deserializer= consumer-property= command-property= consumer.config= command-config=
            """,
            new Dictionary<string, string>
            {
                ["formatter-config"] = "use --formatter-property KEY=VALUE",
                ["enable-systest-events"] = "it is only for Kafka's system tests",
                ["whitelist"] = "Kafka 4.0 renamed it to --include",
            },
            RunAsync
        )
        {
            Clients = ClientKinds.Consumer,
        };

    private static async Task<int> RunAsync(ToolOptions arguments, TextWriter output, CancellationToken cancellationToken)
    {
        var options = arguments.Client.Configure(new ConsumerOptions { IsolationLevel = ConsumerIsolationLevel.ReadUncommitted });
        if (arguments.GetValue("group") is { } group && options.GroupId is { } configured && group != configured)
        {
            throw new ArgumentException($"--group {group} conflicts with group.id={configured}; name one group");
        }

        if (
            arguments.Has("from-beginning")
            && arguments.Client.Find("auto.offset.reset") is { } reset
            && options.OffsetReset != OffsetReset.Earliest
        )
        {
            throw new ArgumentException($"--from-beginning conflicts with auto.offset.reset={reset}; use one of them");
        }

        options.GroupId = arguments.GetValue("group") ?? options.GroupId;

        // The client warns if the reset policy is not set, which Kafka's tool does not.
        options.OffsetReset =
            arguments.Has("from-beginning") || arguments.GetValue("offset") == "earliest" ? OffsetReset.Earliest
            : arguments.Client.Find("auto.offset.reset") is null ? OffsetReset.Latest
            : options.OffsetReset;
        options.IsolationLevel = arguments.GetValue("isolation-level") switch
        {
            null => options.IsolationLevel,
            "read_committed" => ConsumerIsolationLevel.ReadCommitted,
            "read_uncommitted" => ConsumerIsolationLevel.ReadUncommitted,
            var unknown => throw new ArgumentException($"--isolation-level {unknown}: expected read_committed or read_uncommitted"),
        };
        if (arguments.Has("topic") == arguments.Has("include"))
        {
            throw new ArgumentException("kafka-console-consumer needs one of --topic and --include");
        }

        var (partition, offset) = ReadStartPosition(arguments);
        if (partition is not null && arguments.Has("include"))
        {
            throw new ArgumentException("--partition needs --topic");
        }

        var line = new ConsoleMessageFormatter(ReadFormatterProperties(arguments));
        var filter = arguments.GetValue("include") is { } include ? new TopicFilter(include) : null;
        var isSilent = IsSilent(arguments.GetValue("formatter"));
        var maxCount = arguments.GetNumber("max-messages") is >= 0 and var max ? max : long.MaxValue;
        TimeSpan? idleTimeout = arguments.GetNumber("timeout-ms") is >= 0 and var ms ? TimeSpan.FromMilliseconds(ms) : null;

        // Offsets are committed only for a group that the user named. The temporary group for --include commits nothing.
        options.EnableAutoCommit &= options.GroupId is not null;
        RecordPrinter? printer = null;
        try
        {
            TopicInfo? topic = null;
            if (arguments.GetValue("topic") is { } name)
            {
                var admin = arguments.CreateAdmin();
                await using var _ = admin.ConfigureAwait(false);
                (topic, var isNew) = await WaitForTopicAsync(admin, name, idleTimeout, cancellationToken).ConfigureAwait(false);
                if (topic is null)
                {
                    return 0;
                }

                // A topic that was created during the wait is read from its start, because all its records are newer than this command.
                options.OffsetReset = isNew ? OffsetReset.Earliest : options.OffsetReset;
                if (line.HasTime)
                {
                    var configs = await admin.Configs.DescribeAsync(ConfigResource.Topic(name), cancellationToken).ConfigureAwait(false);
                    line = new ConsoleMessageFormatter(ReadFormatterProperties(arguments))
                    {
                        TimestampType = configs.First(config => config.Name == "message.timestamp.type").Value!,
                    };
                }
            }
            else
            {
                options.GroupId ??= $"console-consumer-{Random.Shared.Next(100_000)}";
            }

            var consumer = new Consumer<byte[]?, byte[]?>(options);
            await using var __ = consumer.ConfigureAwait(false);
            if (topic is null)
            {
                consumer.SubscribePattern(filter!.Pattern);
            }
            else if (options.GroupId is not null && partition is null)
            {
                consumer.Subscribe(topic.Name);
            }
            else
            {
                TopicPartition[] partitions =
                [
                    .. topic
                        .Partitions.Where(item => partition is null || item.Partition == partition)
                        .Select(item => new TopicPartition(topic.Name, item.Partition)),
                ];
                consumer.Assign(
                    partitions.Length > 0
                        ? partitions
                        : throw new ArgumentException(
                            $"--partition {partition}: {topic.Name} has only partitions 0 to {topic.Partitions.Count - 1}"
                        )
                );
                if (offset is { } startOffset)
                {
                    consumer.Seek(partitions[0], startOffset);
                }
            }

            var skips = arguments.Has("skip-message-on-error");
            void Write(in PlainRecord record, IBufferWriter<byte> lines)
            {
                try
                {
                    if (!isSilent)
                    {
                        line.Write(record, lines);
                    }
                }
                catch (InvalidDataException exception) when (skips)
                {
                    Console.Error.WriteLine($"barnabas: {exception.Message}; skipping the record");
                }
            }

            using var records = new RecordOutput();
            printer = new RecordPrinter(consumer, Write, records)
            {
                MaxCount = maxCount,
                IdleTimeout = idleTimeout,
                Commits = options.EnableAutoCommit,
            };
            await printer.RunAsync(cancellationToken).ConfigureAwait(false);
            return 0;
        }
        finally
        {
            Console.Error.WriteLine($"Processed a total of {printer?.Count ?? 0} messages");
        }
    }

    private static (int? Partition, long? Offset) ReadStartPosition(ToolOptions arguments)
    {
        var partition = arguments.GetNumber("partition");
        if (arguments.GetValue("offset") is not { } text)
        {
            return (partition, null);
        }

        if (partition is null || arguments.Has("from-beginning"))
        {
            throw new ArgumentException(
                partition is null ? "--offset needs --partition" : "--offset cannot be combined with --from-beginning; use one of them"
            );
        }

        // For earliest, auto.offset.reset moves the consumer to the log start offset.
        return (
            partition,
            text switch
            {
                "earliest" => 0,
                "latest" => null,
                _ when long.TryParse(text, NumberStyles.None, CultureInfo.InvariantCulture, out var offset) => offset,
                _ => throw new ArgumentException($"--offset {text}: expected earliest, latest or a non-negative number"),
            }
        );
    }

    private static Dictionary<string, string> ReadFormatterProperties(ToolOptions arguments)
    {
        var properties = arguments.GetSettings("property", "formatter-property").ToDictionary();
        foreach (var (option, property) in new[] { ("key-deserializer", "key.deserializer"), ("value-deserializer", "value.deserializer") })
        {
            if (arguments.GetValue(option) is { } name)
            {
                properties[property] = name;
            }
        }

        return properties;
    }

    private static bool IsSilent(string? formatter) =>
        formatter?.Split('.')[^1] switch
        {
            null or "DefaultMessageFormatter" or "LoggingMessageFormatter" => false,
            "NoOpMessageFormatter" => true,
            _ => throw new ArgumentException(
                $"--formatter {formatter}: Java classes are not supported; 'barnabas group lag GROUP' shows committed offsets, and "
                    + "'barnabas consume -o jsonl' prints any record"
            ),
        };

    /// <summary>
    /// Waits until a topic exists, because scripts often start the consumer first. Returns the topic, or null after the timeout, and
    /// whether it was created during the wait.
    /// </summary>
    private static async Task<(TopicInfo? Topic, bool IsNew)> WaitForTopicAsync(
        Admin admin,
        string name,
        TimeSpan? idleTimeout,
        CancellationToken cancellationToken
    )
    {
        using var timeout = CancellationTokenSource.CreateLinkedTokenSource(cancellationToken);
        timeout.CancelAfter(idleTimeout ?? Timeout.InfiniteTimeSpan);
        for (var isNew = false; ; )
        {
            try
            {
                return (await admin.Topics.DescribeAsync(name, timeout.Token).ConfigureAwait(false), isNew);
            }
            catch (BarnabasException exception) when (exception.Error == ErrorCode.UnknownTopicOrPartition || exception.IsRetriable)
            {
                if (!isNew && exception.Error == ErrorCode.UnknownTopicOrPartition)
                {
                    Console.Error.WriteLine($"barnabas: there is no topic '{name}' yet; waiting for it");
                    isNew = true;
                }
            }
            catch (OperationCanceledException) when (!cancellationToken.IsCancellationRequested)
            {
                return (null, false);
            }

            await Task.WhenAny(Task.Delay(TopicPollIntervalMs, timeout.Token)).ConfigureAwait(false);
        }
    }
}
