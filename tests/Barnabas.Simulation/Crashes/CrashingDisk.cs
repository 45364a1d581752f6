using Barnabas.Base.Seams;
using Barnabas.Simulation.Faults;
using Barnabas.Simulation.Seams;

namespace Barnabas.Simulation.Crashes;

/// <summary>Runs actions on a simulated disk that crashes before a chosen operation. Stateless.</summary>
internal static class CrashingDisk
{
    /// <summary>Creates an empty disk.</summary>
    public static SimDisk Create(ulong seed) => new(new SimClock(), new Randomness(seed));

    /// <summary>Runs an action on the disk. If it reaches the given operation, crashes and restarts the disk and returns true.</summary>
    public static bool RunUntilCrash(SimDisk disk, long operation, bool isPowerLoss, Action action)
    {
        disk.CrashAtOperation = operation;
        try
        {
            action();
            return false;
        }
        catch (SimCrashException)
        {
            disk.Restart(isPowerLoss);
            return true;
        }
        finally
        {
            disk.CrashAtOperation = long.MaxValue;
        }
    }
}
