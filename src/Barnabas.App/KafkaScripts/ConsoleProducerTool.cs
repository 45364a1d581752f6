using Barnabas.App.ClientConfig;
using Barnabas.App.Commands.ProduceConsume;
using Barnabas.App.Output;
using Barnabas.App.Records;
using Barnabas.Client;

namespace Barnabas.App.KafkaScripts;

/// <summary><c>kafka-console-producer</c>. Stateless.</summary>
internal static class ConsoleProducerTool
{
    public static KafkaTool Create() =>
        new(
            "kafka-console-producer",
            """
            bootstrap-server= topic= property= reader-property= producer-property= command-property= producer.config= command-config= sync compression-codec=?
            batch-size= max-partition-memory-bytes= request-required-acks= request-timeout-ms= max-block-ms= max-memory-bytes= message-send-max-retries=
            retry-backoff-ms= metadata-expiry-ms= socket-buffer-size= timeout=
            """,
            new Dictionary<string, string>
            {
                ["line-reader"] = "Java classes are not supported; use 'barnabas produce -f' to describe the fields of a line",
                ["reader-config"] = "use --reader-property KEY=VALUE",
            },
            RunAsync
        )
        {
            Clients = ClientKinds.Producer,
        };

    private static async Task<int> RunAsync(ToolOptions arguments, TextWriter output, CancellationToken cancellationToken)
    {
        var topic = arguments.GetRequired("topic");
        var line = new ConsoleLineReader(arguments.GetSettings("property", "reader-property"));
        var options = arguments.Client.Configure(new ProducerOptions());
        foreach (
            var (option, key) in new[]
            {
                ("max-partition-memory-bytes", "batch.size"),
                ("batch-size", "batch.size"),
                ("request-required-acks", "acks"),
                ("timeout", "linger.ms"),
                ("request-timeout-ms", "request.timeout.ms"),
                ("max-block-ms", "max.block.ms"),
                ("max-memory-bytes", "buffer.memory"),
                ("message-send-max-retries", "retries"),
                ("retry-backoff-ms", "retry.backoff.ms"),
                ("metadata-expiry-ms", "metadata.max.age.ms"),
                ("socket-buffer-size", "send.buffer.bytes"),
            }
        )
        {
            if (arguments.GetValue(option) is { } value)
            {
                options.Set(key, value);
                if (!options.Keys.HasEffect(key))
                {
                    ErrorOutput.Report($"--{option} has no effect on this client");
                }
            }
        }

        if (arguments.Has("compression-codec"))
        {
            options.Set("compression.type", arguments.GetValue("compression-codec") ?? "gzip");
        }

        var producer = new Producer<byte[]?, byte[]?>(options);
        await using var _ = producer.ConfigureAwait(false);

        // Without parse.key and parse.headers, a line is a value, and only its line ending is removed.
        var input = new InputOptions
        {
            Encoding = line.IsStructured ? InputEncoding.Utf8 : null,
            EncodingAdvice = "save the input as UTF-8, or use 'barnabas produce' with --encoding",
        };
        var sender = new RecordSender(producer, (file, token) => ReadAsync(file, topic, line, token))
        {
            IsSynchronous = arguments.Has("sync"),
            IsTransactional = options.TransactionalId is not null,
        };
        await sender
            .SendAsync([InputFile.Open("-", ProduceCommand.WithLineLimit(input, options))], cancellationToken)
            .ConfigureAwait(false);
        return 0;
    }

    private static async ValueTask<ProduceRecord<byte[]?, byte[]?>?> ReadAsync(
        InputFile file,
        string topic,
        ConsoleLineReader format,
        CancellationToken cancellationToken
    )
    {
        if (!Console.IsInputRedirected && !Console.IsOutputRedirected)
        {
            Console.Out.Write('>');
        }

        if (await file.ReadAsync(cancellationToken).ConfigureAwait(false) is not { } line)
        {
            return null;
        }

        try
        {
            var record = format.Read(line.Span is [.. var text, (byte)'\r'] ? text : line.Span, file.Line);
            return new ProduceRecord<byte[]?, byte[]?>(topic, record.Key, record.Value) { Headers = record.Headers };
        }
        catch (InvalidDataException exception)
        {
            throw new InvalidDataException($"{file.Name}: {exception.Message}", exception);
        }
    }
}
