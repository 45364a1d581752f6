using Barnabas.Base.Seams;
using Barnabas.Simulation.Faults;

namespace Barnabas.Simulation.Seams;

/// <summary>A period in which a <see cref="SimDisk"/> lacks space or file descriptors. Owned by that disk.</summary>
/// <param name="random">Selects the kind of shortage and the calls that fail.</param>
/// <param name="hasDescriptorLimit">False for Windows, which has no such limit.</param>
/// <param name="onFailure">Receives the kind and the message of each failure.</param>
internal sealed class DiskShortage(Randomness random, bool hasDescriptorLimit, Action<string, string> onFailure)
{
    public const string Full = "call failed on a full disk",
        NoDescriptor = "call failed without a descriptor";

    private const int NoSpace = 28,
        TooManyFiles = 24;

    private readonly bool _lacksSpace = random.Chance(0.6) || !hasDescriptorLimit;
    private readonly double _failureChance = random.Chance(0.5) ? 1 : 0.3;

    // A file system that copies on write does not honor a preallocation, and a quota does not show in the free space.
    private readonly bool _honorsReserves = random.Chance(0.5),
        _isVisible = random.Chance(0.5);

    // Another program takes whatever the node frees.
    private long _freeBytes = random.Next(4_000);

    /// <summary>The bug to plant.</summary>
    public StorageBug Bug { get; init; }

    /// <summary>The free space that the file system reports, or null if it seems ample.</summary>
    public long? ReportedFreeBytes => _lacksSpace && _isVisible ? _freeBytes : null;

    /// <summary>Called before a file or a directory is opened.</summary>
    public void OnOpening(string operation, string path)
    {
        if (!_lacksSpace && random.Chance(_failureChance))
        {
            onFailure(NoDescriptor, $"{operation} {path}");
            var message = $"{operation} {path}: Too many open files";
            throw Bug == StorageBug.ShortageFailsDisk ? new IOException(message) : new ResourceExhaustedException(message, TooManyFiles);
        }
    }

    /// <summary>Called before a file or a directory is created or renamed, which does not always need a new block.</summary>
    public void OnCreating(string operation, string path)
    {
        if (_lacksSpace && _freeBytes == 0 && random.Chance(_failureChance / 2))
        {
            throw CreateFullException(operation, path);
        }
    }

    /// <summary>Allocates space for a file, and returns the length up to which it can grow, at most the requested one.</summary>
    public long Allocate(SimInode file, long length)
    {
        var allocated = Math.Max(file.Length, _honorsReserves ? file.ReservedLength : 0);
        if (!_lacksSpace || length <= allocated)
        {
            return length;
        }

        var granted = Math.Min(_freeBytes, length - allocated);
        _freeBytes -= granted;
        return allocated + granted;
    }

    public DiskFullException CreateFullException(string operation, string path)
    {
        onFailure(Full, $"{operation} {path}");
        return new($"{operation} {path}: No space left on device", NoSpace);
    }
}
