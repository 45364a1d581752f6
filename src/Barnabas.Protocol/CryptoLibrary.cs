using System.Runtime.InteropServices;

namespace Barnabas.Protocol;

/// <summary>
/// The library in which .NET's cryptography lies on Linux. At the first use without it the runtime ends the process, and nobody can catch that: so
/// whoever is about to hash, sign or encrypt asks here first. Stateless; any thread.
/// </summary>
public static class CryptoLibrary
{
    /// <summary>What is missing, and how to get it; behind <c>… needs</c>.</summary>
    public const string Missing = "OpenSSL 3, which is not on this machine; install it (package openssl, libssl3 or openssl-libs)";

    private static readonly Lazy<bool> IsThere = new(() =>
        !OperatingSystem.IsLinux() || Array.Exists(["libssl.so.3", "libssl.so.1.1"], name => NativeLibrary.TryLoad(name, out _)));

    /// <summary>Why something cannot be done on this machine, as one sentence; null when it can.</summary>
    /// <param name="use">What it is, as the sentence begins: <c>TLS needs</c>.</param>
    public static string? Problem(string use) => IsThere.Value ? null : $"{use} {Missing}";

    /// <summary>Refuses what cannot be done on this machine.</summary>
    /// <inheritdoc cref="Problem"/>
    /// <exception cref="PlatformNotSupportedException">The library is missing.</exception>
    public static void Check(string use)
    {
        if (Problem(use) is { } problem)
        {
            throw new PlatformNotSupportedException(problem);
        }
    }
}
