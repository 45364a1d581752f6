using System.CommandLine;
using System.Text;
using Barnabas.App.ClientConfig;
using Barnabas.App.Commands.Administration;
using Barnabas.App.Commands.Completion;
using Barnabas.App.Commands.Schemas;
using Barnabas.App.Output;
using Barnabas.App.Parsing;
using Barnabas.App.Records;
using Barnabas.App.Start;
using Barnabas.Base;
using Barnabas.Client;
using Barnabas.Client.Administering;
using Barnabas.Client.Reading;

namespace Barnabas.App.Commands.ProduceConsume;

/// <summary><c>barnabas produce</c>: writes lines or files as records. Immutable.</summary>
internal sealed class ProduceCommand
{
    private const string Binary = "binary";

    private readonly Argument<string> _topic = new Argument<string>("topic") { Description = "The topic to write to" }.CompleteTopics();

    private readonly Argument<string[]> _files = new("file")
    {
        Description = "The files to read, or - for standard input. Default: standard input",
        Arity = ArgumentArity.ZeroOrMore,
    };

    private readonly Option<string?> _format = new("--format", "-f")
    {
        Description = @"The line format: %k key, %v value, %p partition. %k{hex} and %v{base64} decode a field. Escapes: \t, \xNN, %%",
        HelpName = @"'%k\t%v'",
    };

    private readonly Option<string?> _input = new Option<string?>("--input", "-i")
    {
        Description = "Read the JSON records that consume -o jsonl, log dump -o jsonl, schedule list -o jsonl, rpk or kcat -J print",
        HelpName = "jsonl",
    }.OneOf("jsonl");

    private readonly Option<string?> _key = new("--key", "-k") { Description = "The key for records that have none", HelpName = "TEXT" };

    private readonly Option<string[]> _headers = new("--header", "-H")
    {
        Description = "A header to add to every record; repeatable",
        HelpName = "NAME=VALUE",
    };

    private readonly Option<int?> _partition = new Option<int?>("--partition", "-p")
    {
        Description = "The partition of every record",
    }.AtLeast(0);

    private readonly Option<bool> _keepPartitions = new("--keep-partitions")
    {
        Description = "With -i jsonl, write each record to the partition that it names. Default: only the records of this topic",
    };

    private readonly Option<bool> _repartition = new("--repartition")
    {
        Description = "With -i jsonl, let the key select the partition, also for the records of this topic",
    };

    private readonly Option<bool> _emptyIsNull = new("--empty-is-null", "-Z")
    {
        Description = "Write an empty value as null: a tombstone, which deletes its key from a compacted topic",
    };

    private readonly Option<string?> _delimiter = new("--delimiter", "-D")
    {
        Description = @"The record delimiter, such as ';' or '\0'. Default: a line break",
        HelpName = "TEXT",
    };

    private readonly Option<bool> _wholeFile = new("--whole-file") { Description = "Write each file as one record" };

    private readonly Option<string?> _encoding = new Option<string?>("--encoding")
    {
        Description =
            "Read the input as text in this encoding, such as windows-1252 or utf-16le, and write UTF-8. By default, -f, -i and --schema "
            + $"read UTF-8 or follow a byte order mark, and other input is {Binary}: no byte is changed",
        HelpName = "NAME",
    }.OneOf([.. InputEncoding.All.Select(encoding => encoding.Name), Binary]);

    private readonly Option<string?> _compression = new Option<string?>("--compression", "-z")
    {
        Description = "The compression codec. Default: none",
    }.OneOf("none", "gzip", "snappy", "lz4", "zstd");

    private readonly FieldEncoding _values = new(isKey: false),
        _keys = new(isKey: true);

    private readonly RegistryOption _registry = new();

    private delegate ValueTask<PlainRecord?> ParseRecord(InputFile file, CancellationToken cancellationToken);

    public static Command CreateCommand()
    {
        var self = new ProduceCommand();
        var command = new Command("produce", "Write each line of the input to a topic as a record")
        {
            self._topic,
            self._files,
            self._format,
            self._input,
            self._key,
            self._headers,
            self._partition,
            self._keepPartitions,
            self._repartition,
            self._emptyIsNull,
            self._delimiter,
            self._wholeFile,
            self._encoding,
            self._compression,
            self._values.Subject,
            self._values.Version,
            self._values.Message,
            self._keys.Subject,
            self._keys.Version,
            self._keys.Message,
            self._registry,
        };
        ConnectionOptions.Shared.AddTo(command, ClientKinds.Producer);
        command.SetCheckedAction(self.RunAsync);
        return command;
    }

    /// <summary>
    /// Returns the input options with a line length limit that fits both the producer's buffer and the memory of this process.
    /// </summary>
    public static InputOptions WithLineLimit(InputOptions input, ProducerOptions options)
    {
        // A line gets only a fraction of the heap, because a record is copied several times on its way to the socket.
        var memoryBytes = Math.Min(MemoryLimit.HeapBytes / 8, 1 << 30);
        var limit = memoryBytes < options.BufferBytes ? "the memory limit of this process" : "the producer's buffer.memory";
        return input with
        {
            MaxLineBytes = (int)Math.Min(options.BufferBytes, memoryBytes),
            SizeAdvice = $"the record is too large for {limit}, and must also fit the topic's max.message.bytes",
        };
    }

    private async Task<int> RunAsync(ParseResult parsed, CancellationToken cancellationToken)
    {
        var topic = parsed.GetValue(_topic)!;
        var template = ReadTemplate(parsed);
        RejectConflicts(parsed, template);
        var input = ReadInputOptions(parsed);
        KeyValuePair<string, byte[]?>[] headers = [.. (parsed.GetValue(_headers) ?? []).Select(ParseHeader)];
        var paths = parsed.GetValue(_files) is { Length: > 0 } named ? named : ["-"];
        Array.ForEach(paths, InputFile.CheckExists);
        using var catalog = await _registry.OpenAsync(parsed, [_values.Subject, _keys.Subject], cancellationToken).ConfigureAwait(false);
        var encodeKey = await _keys.OpenAsync(parsed, catalog, cancellationToken).ConfigureAwait(false);
        var encodeValue = await _values.OpenAsync(parsed, catalog, cancellationToken).ConfigureAwait(false);
        var options = await ReadProducerOptionsAsync(parsed, cancellationToken).ConfigureAwait(false);
        var admin = await AdminCommand.CreateAdminAsync(parsed, cancellationToken).ConfigureAwait(false);
        await using var adminScope = admin.ConfigureAwait(false);
        var (target, isNew) = await FindTopicAsync(admin, topic, cancellationToken).ConfigureAwait(false);
        var hasPlacement = parsed.Has(_partition) || parsed.GetValue(_repartition) || parsed.GetValue(_keepPartitions);
        var origin = target is null || hasPlacement ? null : new InputOrigin(admin, target);
        var complete = CreateCompleter(parsed, headers);
        input = WithLineLimit(input, options);
        var json = new JsonRecordReader(input.MaxLineBytes);
        ParseRecord parse = parsed.Has(_input)
            ? json.ReadAsync
            : new LineRecordReader(template, warns: !parsed.Has(_encoding) && input.Delimiter is null)
            {
                SkipsBlankLines = parsed.Has(_values.Subject) && !parsed.GetValue(_emptyIsNull) && !parsed.GetValue(_wholeFile),
            }.ReadAsync;
        if (paths.Contains("-") && !Console.IsInputRedirected)
        {
            var endKey = OperatingSystem.IsWindows() ? "Ctrl-Z" : "Ctrl-D";
            Console.Error.WriteLine($"Reading records from standard input. Press {endKey} to finish.");
        }

        var producer = new Producer<byte[]?, byte[]?>(options);
        await using var _ = producer.ConfigureAwait(false);
        var sender = new RecordSender(producer, ReadAsync)
        {
            IsTransactional = options.TransactionalId is not null,
            OnFirstWritten = !isNew
                ? null
                : () => ErrorOutput.Report($"topic '{topic}' did not exist; the broker created it with its defaults"),
        };
        await sender.SendAsync(paths.Select(path => InputFile.Open(path, input)), cancellationToken).ConfigureAwait(false);
        Console.Error.WriteLine(
            $"{RecordSender.FormatCount(sender.Written)} written to {topic}"
                + (json.Aborted > 0 ? $"; skipped {RecordSender.FormatCount(json.Aborted)} of aborted transactions" : "")
                + (
                    json.Unresolved > 0
                        ? $"; skipped {RecordSender.FormatCount(json.Unresolved)} of transactions without a commit marker"
                        : ""
                )
        );
        return 0;

        async ValueTask<ProduceRecord<byte[]?, byte[]?>?> ReadAsync(InputFile file, CancellationToken token)
        {
            if (await parse(file, token).ConfigureAwait(false) is not { } record)
            {
                return null;
            }

            var isOwn = origin is not null && await origin.IsOwnAsync(record, token).ConfigureAwait(false);
            return encodeValue(encodeKey(complete(record, file, isOwn), file), file);
        }
    }

    private RecordTemplate? ReadTemplate(ParseResult parsed)
    {
        if (parsed.GetValue(_format) is not { } format)
        {
            return null;
        }

        if (!RecordTemplate.TryParse(format, out var template, out var problem))
        {
            throw new ArgumentException($"-f {problem}");
        }

        if (template.FindInputProblem() is { } unreadable)
        {
            throw new ArgumentException($"-f '{format}': {unreadable}");
        }

        if (parsed.Has(_delimiter) || parsed.Has(_wholeFile))
        {
            return template;
        }

        return template.WithoutLineEnd(parsed.GetValue(_encoding) == Binary ? "\n"u8 : "\r\n"u8);
    }

    private void RejectConflicts(ParseResult parsed, RecordTemplate? template)
    {
        parsed.RejectTogether(_input, _format);
        parsed.RejectTogether(_input, _wholeFile);
        parsed.RejectTogether(_delimiter, _wholeFile);
        parsed.RejectTogether(_partition, _keepPartitions);
        parsed.RejectTogether(_partition, _repartition);
        parsed.RejectTogether(_keepPartitions, _repartition);
        parsed.RejectTogether(_format, _repartition);
        foreach (var (option, field) in new (Option, char)[] { (_key, 'k'), (_partition, 'p') })
        {
            if (parsed.Has(option) && template?.Has(field) == true)
            {
                throw new ArgumentException($"{option.Name} cannot be combined with %{field} in -f; use one of them");
            }
        }

        if (parsed.Has(_keepPartitions) && !parsed.Has(_input))
        {
            throw new ArgumentException("--keep-partitions needs -i jsonl; with -f, use %p");
        }

        if (parsed.Has(_input) && parsed.GetValue(_encoding) == Binary)
        {
            throw new ArgumentException($"JSON is text, so --encoding {Binary} does not apply; put binary data into valueBase64");
        }

        if (parsed.Has(_keys.Subject) && !parsed.Has(_input) && !parsed.Has(_key) && template?.Has('k') != true)
        {
            throw new ArgumentException($"{_keys.Subject.Name} needs keys; add --key, -f with %k, or -i jsonl");
        }
    }

    private InputOptions ReadInputOptions(ParseResult parsed) =>
        new()
        {
            Encoding =
                parsed.GetValue(_encoding) is { } name ? InputEncoding.All.FirstOrDefault(encoding => encoding.Name == name)
                : parsed.Has(_format) || parsed.Has(_input) || parsed.Has(_values.Subject) ? InputEncoding.Utf8
                : null,
            Delimiter = parsed.GetValue(_wholeFile)
                ? []
                : parsed.GetValue(_delimiter) switch
                {
                    null => null,
                    "" => throw new ArgumentException("--delimiter is empty; to write a file as one record, use --whole-file"),
                    var text => RecordTemplate.ParseLiteral(_delimiter.Name, text),
                },
            SplitsAtCarriageReturn = parsed.Has(_input),
            EncodingAdvice =
                "name its encoding, such as --encoding windows-1252 or utf-16le"
                + (parsed.Has(_input) ? "" : $", or keep every byte with --encoding {Binary}"),
        };

    private async Task<ProducerOptions> ReadProducerOptionsAsync(ParseResult parsed, CancellationToken cancellationToken)
    {
        var settings = ConnectionOptions.Shared.GetSettings(parsed);
        var defaults = new ProducerOptions { MaxBlockMs = settings.DefaultConnectTimeoutMs };
        var options = await ConnectionOptions.Shared.ReadAsync(parsed, defaults, cancellationToken).ConfigureAwait(false);
        if (parsed.GetValue(_compression) is { } codec)
        {
            var configured = settings.FindArgument("compression.type") ?? settings.FindArgument("compression.codec") ?? codec;
            options.Set(
                "compression.type",
                configured == codec
                    ? codec
                    : throw new ArgumentException($"--compression {codec} conflicts with -X compression.type={configured}; use one of them")
            );
        }

        return options;
    }

    private static async Task<(TopicInfo? Topic, bool IsMissing)> FindTopicAsync(
        Admin admin,
        string topic,
        CancellationToken cancellationToken
    )
    {
        try
        {
            return (await admin.Topics.DescribeAsync(topic, cancellationToken).ConfigureAwait(false), false);
        }
        catch (AdminException exception) when (exception.Error is ErrorCode.UnknownTopicOrPartition or ErrorCode.LeaderNotAvailable)
        {
            return (null, exception.Error == ErrorCode.UnknownTopicOrPartition);
        }
    }

    /// <summary>Returns a function that applies the key, partition and header options to a record.</summary>
    private Func<PlainRecord, InputFile, bool, ProduceRecord<byte[]?, byte[]?>> CreateCompleter(
        ParseResult parsed,
        KeyValuePair<string, byte[]?>[] headers
    )
    {
        var topic = parsed.GetValue(_topic)!;
        var partition = parsed.GetValue(_partition);
        var emptyIsNull = parsed.GetValue(_emptyIsNull);
        var key = parsed.GetValue(_key) is { } text ? Encoding.UTF8.GetBytes(text) : null;
        var needsPartition = parsed.GetValue(_keepPartitions);
        var keepsPartition = needsPartition || !parsed.Has(_input);
        return (record, file, isOwn) =>
            new(topic, record.Key ?? key, record.Value is [] && emptyIsNull ? null : record.Value)
            {
                Partition =
                    (keepsPartition || (isOwn && (record.Key is not null || key is null))) && record.Partition >= 0 ? record.Partition
                    : needsPartition ? throw file.Fail("the record has no partition number, which --keep-partitions needs")
                    : partition,
                Timestamp = record.TimestampMs >= 0 ? DateTimeOffset.FromUnixTimeMilliseconds(record.TimestampMs) : null,
                Headers = record.Headers.Count == 0 ? headers : [.. record.Headers, .. headers],
            };
    }

    // kcat separates name and value with =, and rpk with a colon.
    private static KeyValuePair<string, byte[]?> ParseHeader(string text) =>
        (text.Contains('=', StringComparison.Ordinal) ? text.Split('=', 2) : text.Split(':', 2)) is [{ Length: > 0 } name, var value]
            ? new(name, Encoding.UTF8.GetBytes(value))
            : throw new ArgumentException($"--header {text}: expected NAME=VALUE");
}
