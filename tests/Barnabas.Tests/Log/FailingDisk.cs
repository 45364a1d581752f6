using Barnabas.Base.Seams;
using Barnabas.Tests.Broker.Platform;

namespace Barnabas.Tests.Log;

/// <summary>
/// A disk that simulates a crash: its nth modification and all later ones fail. It calls <see cref="FaultyDisk.Before"/> only for
/// modifications, and records no calls. Owned by its test.
/// </summary>
internal sealed class FailingDisk(IDisk inner) : FaultyDisk(inner)
{
    /// <summary>The number of modifications so far: creations, writes, truncations, renames, deletions and syncs.</summary>
    public int Changes { get; private set; }

    /// <summary>The number of the first modification that fails.</summary>
    public int FailAt { get; set; } = int.MaxValue;

    public bool HasCrashed => Changes >= FailAt;

    /// <summary>Whether every modification fails with a full disk.</summary>
    public bool IsFull { get; set; }

    /// <summary>Whether half of the first failing write reaches the file.</summary>
    public bool TearsWrites { get; set; }

    protected override void Intercept(string call, string path, bool isChange = true)
    {
        if (!isChange)
        {
            return;
        }

        if (IsFull)
        {
            throw new DiskFullException($"{call} {path}: injected: the disk is full", 28);
        }

        Before?.Invoke(call, path);
        if (++Changes >= FailAt)
        {
            throw new IOException($"{call} {path}: injected crash");
        }
    }

    protected override int GetTornLength(int length) => TearsWrites && Changes == FailAt ? length / 2 : 0;
}
