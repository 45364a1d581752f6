using System.Collections.Immutable;
using System.Globalization;
using System.Text;
using Barnabas.Base.Seams;
using Barnabas.Broker.Logging;
using Barnabas.Cluster.Budgets;
using Barnabas.Cluster.LogManagement;
using Barnabas.Log;

namespace Barnabas.Broker.Budgets;

/// <summary>
/// The file <c>barnabas-budgets</c>, which keeps a restart from taking a flood for inherited state. Each log directory has a copy, so that
/// the loss of one disk changes nothing. Kafka and earlier releases ignore it. Owned by one loop; blocks.
/// </summary>
internal sealed class InheritedStateFile(IDisk disk, IReadOnlyList<ReplicaDirectory> directories, OperatorLog log)
{
    // Each line has a kind, one of these words, and the size of each partition: "Groups open 0=1200 7=0".
    private const string Name = "barnabas-budgets",
        Final = "final",
        Open = "open";

    // A larger figure is corrupt, and could overflow a sum.
    private const long MaxBytes = 1L << 40;

    private readonly string[] _stored = [.. directories.Select(_ => "")];
    private bool _hasWarned;

    /// <summary>Returns the first valid line for each kind of state. A kind without such a line is measured again.</summary>
    public Dictionary<ClientStateKind, InheritedState> Load()
    {
        Dictionary<ClientStateKind, InheritedState> found = [];
        for (var i = 0; i < directories.Count; i++)
        {
            _stored[i] = Read(Path.Join(directories[i].Files.Path, Name));
            foreach (var line in _stored[i].Split('\n'))
            {
                if (
                    line.Split(' ') is [var name, var status and (Final or Open), .. var entries]
                    && Enum.TryParse<ClientStateKind>(name, out var kind)
                    && ParseSizes(entries) is { } sizes
                )
                {
                    found.TryAdd(kind, new InheritedState(sizes, IsFinal: status == Final));
                }
            }
        }

        return found;
    }

    /// <summary>Replaces the copies that differ. The next call retries a failed write.</summary>
    public void Store(IEnumerable<(ClientStateKind Kind, InheritedState State)> kinds)
    {
        var text = string.Concat(kinds.Where(each => each.State != InheritedState.Unknown).Select(each => Format(each.Kind, each.State)));
        for (var i = 0; i < directories.Count; i++)
        {
            if (_stored[i] != text && directories[i].IsOnline && TryWrite(Path.Join(directories[i].Files.Path, Name), text))
            {
                _stored[i] = text;
            }
        }
    }

    private static string Format(ClientStateKind kind, InheritedState state)
    {
        var sizes = state.Sizes.Select(size => string.Create(CultureInfo.InvariantCulture, $" {size.Key}={size.Value}"));
        return $"{kind} {(state.IsFinal ? Final : Open)}{string.Concat(sizes)}\n";
    }

    private static ImmutableSortedDictionary<int, long>? ParseSizes(string[] entries)
    {
        var sizes = ImmutableSortedDictionary<int, long>.Empty;
        foreach (var entry in entries)
        {
            if (
                entry.Split('=') is not [var index, var size]
                || !int.TryParse(index, NumberStyles.None, CultureInfo.InvariantCulture, out var partition)
                || !long.TryParse(size, NumberStyles.None, CultureInfo.InvariantCulture, out var bytes)
                || bytes > MaxBytes
            )
            {
                return null;
            }

            sizes = sizes.SetItem(partition, bytes);
        }

        return sizes;
    }

    private string Read(string path)
    {
        try
        {
            return disk.FileExists(path) ? Encoding.UTF8.GetString(SmallFile.Read(disk, path)) : "";
        }
        catch (IOException e)
        {
            WarnOnce($"cannot read {path}: {e.Message}");
            return "";
        }
    }

    private bool TryWrite(string path, string text)
    {
        try
        {
            SmallFile.Replace(disk, path, Encoding.UTF8.GetBytes(text));
            return true;
        }
        catch (IOException e)
        {
            WarnOnce($"cannot write {path}: {e.Message}");
            return false;
        }
    }

    // The directory stays online, because the writes of the logs show whether the disk has failed or is full.
    private void WarnOnce(string failure)
    {
        if (!_hasWarned)
        {
            _hasWarned = true;
            log.Warn(
                "budgets",
                $"{failure}; without this file, each restart can raise the memory budgets. Check its permissions and the disk"
            );
        }
    }
}
