using System.CommandLine;
using Barnabas.Broker.LogManagement.WindowsFiles;
using Barnabas.Broker.Platform.Disk;
using Barnabas.Log.Directories;

namespace Barnabas.App.Commands.LogFiles;

/// <summary><c>barnabas log replay</c>: empties the shared journal of a stopped broker. Stateless.</summary>
internal static class ReplayCommand
{
    public static Command Create()
    {
        var paths = new Argument<string[]>("directory") { Description = "An entry of log.dirs", Arity = ArgumentArity.OneOrMore };
        var discardsMissing = new Option<bool>("--discard-missing")
        {
            Description = "Discard the records of partitions whose directories are missing or unreadable",
        };
        var command = new Command(
            "replay",
            "Move the shared journal's records to their segments, so that Apache Kafka can open the directory"
        )
        {
            paths,
            discardsMissing,
        };
        command.SetCheckedAction(
            (parsed, _) =>
            {
                foreach (var path in parsed.GetValue(paths)!)
                {
                    Replay(Path.TrimEndingDirectorySeparator(Path.GetFullPath(path)), parsed.GetValue(discardsMissing));
                }

                return Task.FromResult(0);
            }
        );
        return command;
    }

    private static void Replay(string path, bool discardsMissing)
    {
        var disk = WindowsDisk.WrapIfNeeded(new FileDisk());
        if (!disk.FileExists(Path.Join(path, MetaProperties.FileName)))
        {
            throw new IOException(
                $"{path} is not a data directory, because it has no {MetaProperties.FileName}; specify an entry of log.dirs"
            );
        }

        try
        {
            using var directory = LogDirectory.Open(disk, path, default);
            var result = directory.ReplayJournal(discardsMissing);
            foreach (var warning in result?.Warnings ?? [])
            {
                Console.Error.WriteLine($"warning: {warning}");
            }

            Console.Out.WriteLine($"{path}: {result?.ToString() ?? "there is no shared journal to replay"}");
        }
        catch (LogDirectoryException e)
        {
            throw new IOException(e.Message, e);
        }
    }
}
