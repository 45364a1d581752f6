using System.CommandLine;
using Barnabas.App.ClientConfig;
using Barnabas.App.Commands.Administration;
using Barnabas.App.Commands.Completion;
using Barnabas.App.Commands.Schemas;
using Barnabas.App.Output;
using Barnabas.App.Parsing;
using Barnabas.App.Records;
using Barnabas.Base;
using Barnabas.Client;
using Barnabas.Client.Administering;
using Barnabas.Operations.RecordSearch;
using Barnabas.Operations.RecordSearch.Filters;

namespace Barnabas.App.Commands.ProduceConsume;

/// <summary><c>barnabas consume</c>: prints records. Immutable.</summary>
internal sealed class ConsumeCommand
{
    /// <summary>The consumer settings that apply only to members of a group.</summary>
    public static readonly string[] GroupKeys =
    [
        "group.instance.id",
        "group.protocol",
        "group.remote.assignor",
        "partition.assignment.strategy",
        "session.timeout.ms",
        "heartbeat.interval.ms",
        "max.poll.interval.ms",
        "auto.commit.interval.ms",
    ];

    private readonly Argument<string[]> _topics = new Argument<string[]>("topic")
    {
        Description = "One or more topics",
        Arity = ArgumentArity.OneOrMore,
    }.CompleteTopics();

    private readonly Option<bool> _regex = new("--regex", "-r")
    {
        Description = "Treat the topics as regular expressions, matched against whole topic names when the command starts",
    };

    private readonly Option<string?> _from = AdminCommand.CreatePositionOption(
        "--from",
        "Where to start; by default at the group's committed offsets, or at the end. --from-beginning is short for --from start"
    );

    private readonly Option<bool> _fromBeginning = new("--from-beginning") { Description = "The same as --from start", Hidden = true };

    private readonly Option<string?> _until = AdminCommand.CreatePositionOption(
        "--until",
        "Stop before this position or at the current end, whichever is first",
        isShort: true
    );

    private readonly Option<int?> _count = new Option<int?>("--count", "-n") { Description = "Exit after this many records" }.AtLeast(0);

    private readonly Option<bool> _exit = new("--exit", "-e") { Description = "Exit after the last record that is readable now" };

    private readonly Option<string?> _format = new("--output", "-o")
    {
        Description = $"The output format; only the value by default. One of jsonl, hex, base64, or a template: {RecordTemplate.Fields}",
        HelpName = "FORMAT",
    };

    private readonly Option<string?> _delimiter = new("--delimiter", "-D")
    {
        Description = @"The text to print after each record. Default: \n",
        HelpName = "TEXT",
    };

    private readonly Option<bool> _noNewline = new("--no-newline") { Description = "Print nothing after a record" };

    private readonly Option<int?> _partition = new Option<int?>("--partition", "-p") { Description = "Read only this partition" }.AtLeast(
        0
    );

    private readonly Option<string?> _where = new("--where")
    {
        Description =
            "Print only the records that contain this text, or that match an expression such as 'key == \"42\" && value.amount > 10'",
        HelpName = "FILTER",
    };

    private readonly Option<string?> _group = new Option<string?>("--group", "-g")
    {
        Description = "Join this consumer group, and commit the records that were printed",
        HelpName = "GROUP",
    }.CompleteGroups();

    private readonly Option<bool> _decode = new("--decode")
    {
        Description = "Decode the keys and values that have a schema ID to JSON, before --where and --output apply",
    };

    private readonly RegistryOption _registry = new();

    private readonly ShareConsumption _share = new();

    public static Command CreateCommand()
    {
        var self = new ConsumeCommand();
        self._format.CompletionSources.Add("jsonl", "hex", "base64");
        var command = new Command("consume", "Print the records of topics")
        {
            self._topics,
            self._regex,
            self._from,
            self._fromBeginning,
            self._until,
            self._count,
            self._exit,
            self._format,
            self._delimiter,
            self._noNewline,
            self._partition,
            self._where,
            self._decode,
            self._registry,
            self._group,
            self._share.Share,
            self._share.Acknowledge,
        };
        ConnectionOptions.Shared.AddTo(command, ClientKinds.Consumer);
        command.SetCheckedAction(self.RunAsync);
        return command;
    }

    private async Task<int> RunAsync(ParseResult parsed, CancellationToken cancellationToken)
    {
        parsed.RejectTogether(_from, _fromBeginning);
        parsed.RejectTogether(_delimiter, _noNewline);
        var write = CreateFormatter(parsed.GetValue(_format), parsed.GetValue(_noNewline) ? "" : parsed.GetValue(_delimiter));
        var from = (parsed.GetValue(_fromBeginning) ? "start" : parsed.GetValue(_from)) is { } start
            ? RecordPosition.Parse(_from.Name, start)
            : null;
        using var catalog = await _registry.OpenAsync(parsed, [_decode], cancellationToken).ConfigureAwait(false);
        var decoder = catalog is null ? null : new OutputDecoder(catalog);
        if (parsed.GetValue(_share.Share))
        {
            var code = await ShareAsync(parsed, from, write, decoder, cancellationToken).ConfigureAwait(false);
            return Math.Max(code, decoder?.Finish() ?? 0);
        }

        var until = parsed.GetValue(_until) is { } end ? RecordPosition.Parse(_until.Name, end) : null;
        var filter = parsed.GetValue(_where) is { } condition ? RecordFilter.Parse(condition) : null;
        var options = await ConnectionOptions.Shared.ReadAsync<ConsumerOptions>(parsed, cancellationToken).ConfigureAwait(false);
        ApplyFlags(parsed, from, options);
        if (filter is not null && options.GroupId is not null)
        {
            throw new ArgumentException("--where cannot be combined with a group, which would commit the records that are not printed");
        }

        var startsAtEnd = from is null && options is { GroupId: null, OffsetReset: OffsetReset.Latest };
        if (startsAtEnd && until is not null)
        {
            throw new ArgumentException("--until needs --from: by default, reading starts at the end");
        }

        var admin = await AdminCommand.CreateAdminAsync(parsed, cancellationToken).ConfigureAwait(false);
        await using var _ = admin.ConfigureAwait(false);
        var names = parsed.GetValue(_topics)!;
        var topics = await (
            parsed.GetValue(_regex)
                ? TopicLookup.MatchAsync(admin, names, cancellationToken)
                : TopicLookup.FindAllAsync(admin, names, cancellationToken)
        ).ConfigureAwait(false);
        var partitions = TopicLookup.SelectPartitions(topics, parsed.GetValue(_partition));
        var offsets = from is null or { IsStart: true } or { IsEnd: true }
            ? null
            : await from.FindAsync(admin, partitions, options, cancellationToken).ConfigureAwait(false);
        var consumer = new Consumer<byte[]?, byte[]?>(options);
        await using var __ = consumer.ConfigureAwait(false);
        var ends =
            until is null && !parsed.GetValue(_exit)
                ? null
                : await GetEndOffsetsAsync(admin, consumer, options, partitions, until, cancellationToken).ConfigureAwait(false);
        if (startsAtEnd && !Console.IsOutputRedirected)
        {
            Console.Error.WriteLine("Printing new records only. Use --from start to print existing records.");
        }

        if (options.GroupId is { } group)
        {
            await WarnAboutMembersAsync(admin, group, cancellationToken).ConfigureAwait(false);
            consumer.Subscribe([.. topics.Select(topic => topic.Name)]);
        }
        else
        {
            consumer.Assign(partitions);
            foreach (var (partition, offset) in offsets ?? new Dictionary<TopicPartition, long>())
            {
                consumer.Seek(partition, offset);
            }
        }

        using var output = new RecordOutput();
        await new RecordPrinter(consumer, write, output)
        {
            MaxCount = parsed.GetValue(_count) ?? long.MaxValue,
            Commits = options.GroupId is not null && options.EnableAutoCommit,
            Ends = ends is null ? null : new BoundedReader(consumer, admin, ends, options.GroupId),
            Filter = filter,
            Decoder = decoder,
        }
            .RunAsync(cancellationToken)
            .ConfigureAwait(false);
        return decoder?.Finish() ?? 0;
    }

    private Task<int> ShareAsync(
        ParseResult parsed,
        RecordPosition? from,
        WriteRecord write,
        OutputDecoder? decoder,
        CancellationToken cancellationToken
    )
    {
        parsed.RejectTogether(_share.Share, _until);
        parsed.RejectTogether(_share.Share, _partition);
        parsed.RejectTogether(_share.Share, _where);
        var request = new ShareRequest(
            parsed.GetValue(_topics)!,
            parsed.GetValue(_regex),
            parsed.GetValue(_group),
            from,
            parsed.GetValue(_count) ?? long.MaxValue,
            parsed.GetValue(_exit),
            write,
            decoder
        );
        return _share.RunAsync(parsed, request, cancellationToken);
    }

    private void ApplyFlags(ParseResult parsed, RecordPosition? from, ConsumerOptions options)
    {
        if (parsed.Has(_share.Acknowledge))
        {
            throw new ArgumentException("--acknowledge applies only to a share group; add --share");
        }

        var settings = ConnectionOptions.Shared.GetSettings(parsed);
        var flag = parsed.GetValue(_group);
        var argument = settings.FindArgument("group.id");
        if ((flag ?? argument) is "" || (flag is not null && argument is not null && flag != argument))
        {
            throw new ArgumentException(
                (flag ?? argument) is ""
                    ? "the group ID is empty; name a group, or remove the option"
                    : $"--group {flag} conflicts with -X group.id={argument}; name one group"
            );
        }

        var isManual = parsed.GetValue(_partition) is not null || from is { IsStart: false, IsEnd: false };
        if (isManual && (flag ?? argument) is not null)
        {
            throw new ArgumentException(
                "a group assigns the partitions and resumes at its offsets, so it cannot be combined with "
                    + "--partition, or with --from other than start and end; use 'barnabas group seek' to move the group"
            );
        }

        if ((flag ?? argument) is null && options.GroupId is { Length: > 0 } configured)
        {
            ErrorOutput.Report(
                isManual
                    ? $"not joining group {configured} of {ConnectionOptions.FileOption}: --partition and --from override it"
                    : $"joining group {configured}, from group.id in {ConnectionOptions.FileOption}"
            );
        }

        options.GroupId = flag ?? (isManual || options.GroupId is "" ? null : options.GroupId);
        if (
            options.GroupId is null
            && settings.ArgumentKeys.FirstOrDefault(key =>
                GroupKeys.Contains(key) || (key == "enable.auto.commit" && options.EnableAutoCommit)
            )
                is { } unused
        )
        {
            throw new ArgumentException($"-X {unused} has no effect without a group; add --group");
        }

        if (from is not null)
        {
            // If retention deletes the requested offset, the consumer continues at the earliest offset, which is the closest.
            var reset = from.IsEnd ? OffsetReset.Latest : OffsetReset.Earliest;
            options.OffsetReset =
                settings.FindArgument("auto.offset.reset") is not { } given ? reset
                : options.OffsetReset == reset || from is { IsStart: false, IsEnd: false } ? options.OffsetReset
                : throw new ArgumentException($"--from conflicts with -X auto.offset.reset={given}; use one of them");
        }
    }

    private static async Task<Dictionary<TopicPartition, long>> GetEndOffsetsAsync(
        Admin admin,
        Consumer<byte[]?, byte[]?> consumer,
        ConsumerOptions options,
        TopicPartition[] partitions,
        RecordPosition? until,
        CancellationToken cancellationToken
    )
    {
        var wanted = await (
            until is null
                ? admin.Topics.GetEndOffsetsAsync(partitions, cancellationToken)
                : until.FindAsync(admin, partitions, options, cancellationToken)
        ).ConfigureAwait(false);
        var readable = await LastRecords.GetEndOffsetsAsync(consumer, partitions, cancellationToken).ConfigureAwait(false);
        foreach (var partition in partitions.Where(partition => readable[partition] < wanted[partition]))
        {
            ErrorOutput.Report(
                $"{partition}: stopping at offset {readable[partition]}, where an open transaction begins; see 'barnabas txn "
                    + "list', or read past it with -X isolation.level=read_uncommitted"
            );
        }

        return partitions.ToDictionary(partition => partition, partition => Math.Min(readable[partition], wanted[partition]));
    }

    private static async Task WarnAboutMembersAsync(Admin admin, string group, CancellationToken cancellationToken)
    {
        try
        {
            var described = await admin.Groups.DescribeAsync(group, cancellationToken).ConfigureAwait(false);
            if (described.Kind == GroupKind.Share)
            {
                throw new ArgumentException($"{group} is a share group; add --share");
            }

            if (described.Members.Count is > 0 and var members)
            {
                ErrorOutput.Report(
                    $"{group} already has {members} member{(members == 1 ? "" : "s")}; this command shares the partitions with them"
                );
            }
        }
        catch (BarnabasException exception) when (exception.Error == ErrorCode.GroupIdNotFound)
        {
            // Joining creates the group.
        }
    }

    private static WriteRecord CreateFormatter(string? format, string? delimiter)
    {
        if (format == "jsonl")
        {
            return delimiter is null
                ? RecordJson.Write
                : throw new ArgumentException("-o jsonl always prints one line per record; remove --delimiter and --no-newline");
        }

        var text = format switch
        {
            null => "%v",
            "hex" or "base64" => $"%v{{{format}}}",
            _ when format.Contains('%', StringComparison.Ordinal) => format,
            _ => throw new ArgumentException(
                $"-o {format} is not an output format (--from sets the position); use jsonl, hex, base64, or "
                    + $"a template with {RecordTemplate.Fields}"
            ),
        };
        return !RecordTemplate.TryParse(text, out var template, out var problem) ? throw new ArgumentException($"-o {problem}")
            : delimiter is null ? template.Write
            : template.WithDelimiter(RecordTemplate.ParseLiteral("--delimiter", delimiter)).Write;
    }
}
