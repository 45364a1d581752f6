using System.Runtime.InteropServices;

namespace Barnabas.Protocol;

/// <summary>
/// Detects OpenSSL, which .NET's cryptography requires on Linux. Without OpenSSL, the first cryptographic call ends the process with no
/// catchable exception, so check here before hashing, signing or encrypting. Stateless.
/// </summary>
public static class CryptoLibrary
{
    /// <summary>The missing library and how to install it, worded to follow <c>… needs</c>.</summary>
    public const string Missing = "OpenSSL 3, which is not installed; install it (package openssl, libssl3 or openssl-libs)";

    private static readonly Lazy<bool> IsAvailable = new(() =>
        !OperatingSystem.IsLinux() || Array.Exists(["libssl.so.3", "libssl.so.1.1"], name => NativeLibrary.TryLoad(name, out _))
    );

    /// <summary>Returns an error message if the library is missing, or null.</summary>
    /// <param name="use">The start of the message, such as <c>TLS needs</c>.</param>
    public static string? GetError(string use) => IsAvailable.Value ? null : $"{use} {Missing}";

    /// <summary>Throws if the library is missing.</summary>
    /// <param name="use">The start of the message, such as <c>TLS needs</c>.</param>
    /// <exception cref="PlatformNotSupportedException">The library is missing.</exception>
    public static void Check(string use)
    {
        if (GetError(use) is { } error)
        {
            throw new PlatformNotSupportedException(error);
        }
    }
}
