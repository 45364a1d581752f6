using System.Runtime.CompilerServices;

namespace Barnabas.Shared;

/// <summary>Is part of every test program, because a library's initializer would run after xUnit has opened the console.</summary>
internal static class RunnerOutput
{
    [ModuleInitializer]
    internal static void Initialize() => TestRun.SeparateOutput();
}
