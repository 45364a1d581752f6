using Barnabas.Base.Failures;

namespace Barnabas.Simulation.Faults;

/// <summary>Unwinds a simulated process that has crashed. Production code must not handle it.</summary>
internal sealed class SimCrashException(string where) : FatalException($"the simulated process crashed in {where}");
