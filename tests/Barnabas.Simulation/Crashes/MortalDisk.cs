using Barnabas.Base.Seams;
using Barnabas.Simulation.Faults;
using Barnabas.Simulation.Seams;

namespace Barnabas.Simulation.Crashes;

/// <summary>Runs actions on a simulated disk that crashes before a chosen operation. Stateless.</summary>
internal static class MortalDisk
{
    /// <summary>Creates an empty disk.</summary>
    public static SimDisk New(ulong seed) => new(new SimClock(), new Randomness(seed));

    /// <summary>Runs an action on the disk. If it reaches the given operation, crashes and restarts the disk and returns true.</summary>
    public static bool Dies(SimDisk disk, long operation, bool isPowerCut, Action life)
    {
        disk.DiesAtOperation = operation;
        try
        {
            life();
            return false;
        }
        catch (SimCrashException)
        {
            disk.Restart(isPowerCut);
            return true;
        }
        finally
        {
            disk.DiesAtOperation = long.MaxValue;
        }
    }
}
