using System.Text;
using Barnabas.Client;
using Barnabas.Client.Administering;
using Barnabas.Client.Administering.Copying;
using Barnabas.Client.Reading;
using Barnabas.Connect;
using Barnabas.Connect.Capture.Pipeline;
using Barnabas.Connect.Capture.Pipeline.State;
using Barnabas.Connect.Copying.State;
using Barnabas.Protocol;

namespace Barnabas.App.Commands.Declarations.Planning;

/// <summary>Finds the topics that captures and copy-mode mirrors write. Stateless.</summary>
internal static class ConnectorTopics
{
    /// <summary>Returns the names, also for a stopped capture or mirror. It may read the last records of the candidates.</summary>
    /// <exception cref="IOException">A topic cannot be read.</exception>
    public static async Task<HashSet<string>> ReadAsync(Admin admin, IEnumerable<TopicInfo> candidates, CancellationToken cancellationToken)
    {
        HashSet<string> names = [];
        var topics = await admin.Topics.ListAsync(cancellationToken).ConfigureAwait(false);
        foreach (var topic in topics.Where(topic => StateTopics.Find(topic.Name) is { IsConnector: true }))
        {
            try
            {
                var entries = await ReadEntriesAsync(admin, topic, cancellationToken).ConfigureAwait(false);
                names.UnionWith(
                    StateTopics.Find(topic.Name) is { Owner: StateOwner.Capture }
                        ? new StoredState(entries).ReadDataTopics()
                        : new CopyState(entries).ReadTopics().Values.Select(copy => copy.Target)
                );
            }
            catch (Exception exception) when (exception is BarnabasException or ConnectException)
            {
                throw new IOException($"--prune must read {topic.Name} to keep the topics that it lists: {exception.Message}", exception);
            }
        }

        // The state does not list a topic that only release 0.1.0 has written.
        var hasCapture = topics.Any(topic => StateTopics.Find(topic.Name) is { Owner: StateOwner.Capture });
        foreach (var topic in candidates.Where(topic => hasCapture && !names.Contains(topic.Name)))
        {
            try
            {
                names.UnionWith(await EndsWithChangesAsync(admin, topic, cancellationToken).ConfigureAwait(false) ? [topic.Name] : []);
            }
            catch (BarnabasException exception)
            {
                throw new IOException(
                    $"--prune must read {topic.Name} to see whether a capture writes it, unless you declare it: {exception.Message}",
                    exception
                );
            }
        }

        return names;
    }

    private static async Task<bool> EndsWithChangesAsync(Admin admin, TopicInfo topic, CancellationToken token)
    {
        var (hasRecord, hasChange) = (false, false);
        using var log = new TargetLog(admin, topic);
        foreach (var range in await log.GetRangesAsync(token).ConfigureAwait(false))
        {
            hasRecord = false;
            await log.SearchBackwardAsync(range, Visit, () => hasRecord || hasChange, token).ConfigureAwait(false);
        }

        return hasChange;

        bool Visit(in RecordView record)
        {
            hasRecord = true;
            for (var headers = record.Headers; headers.TryRead(out var name, out _); )
            {
                hasChange |= Ascii.Equals(name, RecordBuffer.SequenceHeader);
            }

            return true;
        }
    }

    private static async Task<Dictionary<string, byte[]>> ReadEntriesAsync(Admin admin, TopicInfo topic, CancellationToken token)
    {
        Dictionary<string, byte[]> entries = [];
        using var log = new TargetLog(admin, topic);
        var range = (await log.GetRangesAsync(token).ConfigureAwait(false))[0];
        while (range.Length > 0)
        {
            range = range with { Start = await log.ReadAsync(range, Visit, token).ConfigureAwait(false) };
        }

        return entries.Where(entry => entry.Value.Length > 0).ToDictionary();

        bool Visit(in RecordView record)
        {
            entries[Encoding.UTF8.GetString(record.Key.Span)] = record.Value.Span.ToArray();
            return true;
        }
    }
}
