using System.Reflection;
using System.Runtime.InteropServices;
using Barnabas.Protocol;

namespace Barnabas.Broker.Security.Tls;

/// <summary>
/// The OpenSSL 3 bindings for TLS. Read <see cref="LoadError"/> before any other member. That property loads the library on first use, so a
/// node without TLS loads nothing. It also reports a missing library, whereas .NET's own cryptography would abort the process. Any thread
/// may call them.
/// </summary>
internal static unsafe partial class OpenSsl
{
    public const int ErrorSsl = 1,
        ErrorWantRead = 2,
        ErrorWantWrite = 3,
        ErrorZeroReturn = 6;
    public const int Tls10 = 0x0301,
        Tls11 = 0x0302,
        Tls12 = 0x0303,
        Tls13 = 0x0304;
    public const int ControlMode = 33,
        ControlReadAhead = 41,
        ControlSessionCache = 44,
        ControlHostName = 55,
        ControlChain = 89,
        ControlMinVersion = 123,
        ControlMaxVersion = 124;

    /// <summary>
    /// These modes send records one at a time from a buffer that may move, and release OpenSSL's buffers between records.
    /// </summary>
    public const int ModePartialWrite = 1,
        ModeMovingBuffer = 2,
        ModeReleaseBuffers = 16,
        ModeChainAsGiven = 8;
    public const ulong OptionNoTicket = 0x4000,
        OptionNoCompression = 0x20000,
        OptionServerPreference = 0x400000,
        OptionNoRenegotiation = 0x40000000;
    public const int VerifyPeer = 1,
        VerifyNeedsCertificate = 2;
    public const ulong VerifyPartialChain = 0x80000;
    public const int RetryRead = 0x9,
        RetryWrite = 0xA,
        RetryFlags = 0xF;
    public const int ControlFlush = 11;

    private const string Ssl = "barnabas-ssl",
        Crypto = "barnabas-crypto";
    private const ulong NoExitHandler = 0x80000;

    private static readonly Lazy<string?> LoadResult = new(Load);

    /// <summary>The reason why TLS is unavailable on this host, or null.</summary>
    public static string? LoadError => LoadResult.Value;

    /// <summary>The library's name and version.</summary>
    public static string Version => Marshal.PtrToStringUTF8(VersionText(0))!;

    /// <summary>Returns the reason of this thread's oldest OpenSSL error, and clears the error queue.</summary>
    public static string TakeError()
    {
        var error = GetError();
        var reason = error == 0 ? null : Marshal.PtrToStringUTF8(GetErrorReason(error));
        ClearErrors();
        return reason ?? "unknown error";
    }

    [LibraryImport(Ssl, EntryPoint = "OPENSSL_init_ssl")]
    private static partial int Initialize(ulong options, nint settings);

    [LibraryImport(Crypto, EntryPoint = "OpenSSL_version")]
    private static partial nint VersionText(int kind);

    [LibraryImport(Crypto, EntryPoint = "ERR_get_error")]
    private static partial nuint GetError();

    [LibraryImport(Crypto, EntryPoint = "ERR_reason_error_string")]
    private static partial nint GetErrorReason(nuint error);

    [LibraryImport(Crypto, EntryPoint = "ERR_clear_error")]
    public static partial void ClearErrors();

    [LibraryImport(Ssl, EntryPoint = "TLS_method")]
    public static partial nint TlsMethod();

    [LibraryImport(Ssl, EntryPoint = "SSL_CTX_new")]
    public static partial nint NewContext(nint method);

    [LibraryImport(Ssl, EntryPoint = "SSL_CTX_free")]
    public static partial void FreeContext(nint context);

    [LibraryImport(Ssl, EntryPoint = "SSL_CTX_ctrl")]
    public static partial nint Control(nint context, int command, nint number, nint pointer);

    [LibraryImport(Ssl, EntryPoint = "SSL_CTX_set_options")]
    public static partial ulong SetOptions(nint context, ulong options);

    [LibraryImport(Ssl, EntryPoint = "SSL_CTX_set_num_tickets")]
    public static partial int SetTickets(nint context, nuint count);

    [LibraryImport(Ssl, EntryPoint = "SSL_CTX_set_default_read_buffer_len")]
    public static partial void SetReadBuffer(nint context, nuint bytes);

    [LibraryImport(Ssl, EntryPoint = "SSL_CTX_set_cipher_list", StringMarshalling = StringMarshalling.Utf8)]
    public static partial int SetCiphers(nint context, string ciphers);

    [LibraryImport(Ssl, EntryPoint = "SSL_CTX_set_ciphersuites", StringMarshalling = StringMarshalling.Utf8)]
    public static partial int SetCiphers13(nint context, string ciphers);

    /// <summary>Converts a standard cipher name, as Java uses it, to OpenSSL's name.</summary>
    [LibraryImport(Ssl, EntryPoint = "OPENSSL_cipher_name", StringMarshalling = StringMarshalling.Utf8)]
    public static partial nint GetCipherName(string name);

    [LibraryImport(Ssl, EntryPoint = "SSL_CTX_use_certificate")]
    public static partial int UseCertificate(nint context, nint certificate);

    [LibraryImport(Ssl, EntryPoint = "SSL_CTX_use_PrivateKey")]
    public static partial int UseKey(nint context, nint key);

    [LibraryImport(Ssl, EntryPoint = "SSL_CTX_check_private_key")]
    public static partial int CheckKey(nint context);

    [LibraryImport(Ssl, EntryPoint = "SSL_CTX_set_verify")]
    public static partial void SetVerify(nint context, int mode, nint callback);

    [LibraryImport(Ssl, EntryPoint = "SSL_CTX_add_client_CA")]
    public static partial int AddClientCa(nint context, nint certificate);

    [LibraryImport(Ssl, EntryPoint = "SSL_CTX_set_default_verify_paths")]
    public static partial int SetDefaultVerifyPaths(nint context);

    [LibraryImport(Ssl, EntryPoint = "SSL_CTX_get_cert_store")]
    public static partial nint GetCertStore(nint context);

    [LibraryImport(Crypto, EntryPoint = "X509_STORE_add_cert")]
    public static partial int AddTrusted(nint store, nint certificate);

    [LibraryImport(Crypto, EntryPoint = "X509_STORE_set_flags")]
    public static partial int SetTrustFlags(nint store, ulong flags);

    [LibraryImport(Crypto, EntryPoint = "d2i_X509")]
    public static partial nint ReadCertificate(nint into, byte** bytes, nint length);

    [LibraryImport(Crypto, EntryPoint = "i2d_X509")]
    public static partial int WriteCertificate(nint certificate, byte** into);

    [LibraryImport(Crypto, EntryPoint = "X509_free")]
    public static partial void FreeCertificate(nint certificate);

    [LibraryImport(Crypto, EntryPoint = "d2i_AutoPrivateKey")]
    public static partial nint ReadKey(nint into, byte** bytes, nint length);

    [LibraryImport(Crypto, EntryPoint = "EVP_PKEY_free")]
    public static partial void FreeKey(nint key);

    [LibraryImport(Ssl, EntryPoint = "SSL_new")]
    public static partial nint NewSession(nint context);

    [LibraryImport(Ssl, EntryPoint = "SSL_free")]
    public static partial void FreeSession(nint session);

    [LibraryImport(Ssl, EntryPoint = "SSL_set_accept_state")]
    public static partial void SetAcceptState(nint session);

    [LibraryImport(Ssl, EntryPoint = "SSL_set_connect_state")]
    public static partial void SetConnectState(nint session);

    [LibraryImport(Ssl, EntryPoint = "SSL_ctrl")]
    public static partial nint ControlSession(nint session, int command, nint number, byte* pointer);

    [LibraryImport(Ssl, EntryPoint = "SSL_set1_host", StringMarshalling = StringMarshalling.Utf8)]
    public static partial int ExpectHost(nint session, string name);

    [LibraryImport(Ssl, EntryPoint = "SSL_get0_param")]
    public static partial nint GetVerifyParameters(nint session);

    [LibraryImport(Crypto, EntryPoint = "X509_VERIFY_PARAM_set1_ip_asc", StringMarshalling = StringMarshalling.Utf8)]
    public static partial int ExpectAddress(nint parameters, string address);

    [LibraryImport(Ssl, EntryPoint = "SSL_set_bio")]
    public static partial void SetBio(nint session, nint read, nint write);

    [LibraryImport(Ssl, EntryPoint = "SSL_do_handshake")]
    public static partial int Handshake(nint session);

    [LibraryImport(Ssl, EntryPoint = "SSL_read")]
    public static partial int Read(nint session, byte* into, int bytes);

    [LibraryImport(Ssl, EntryPoint = "SSL_write")]
    public static partial int Write(nint session, byte* from, int bytes);

    [LibraryImport(Ssl, EntryPoint = "SSL_has_pending")]
    public static partial int HasPending(nint session);

    [LibraryImport(Ssl, EntryPoint = "SSL_shutdown")]
    public static partial int Shutdown(nint session);

    [LibraryImport(Ssl, EntryPoint = "SSL_get_error")]
    public static partial int GetSessionError(nint session, int result);

    [LibraryImport(Ssl, EntryPoint = "SSL_get_verify_result")]
    public static partial nint GetVerifyResult(nint session);

    [LibraryImport(Crypto, EntryPoint = "X509_verify_cert_error_string")]
    public static partial nint GetVerifyErrorString(nint result);

    [LibraryImport(Ssl, EntryPoint = "SSL_get1_peer_certificate")]
    public static partial nint PeerCertificate(nint session);

    /// <summary>Returns the chain from the peer's certificate to the CA. The caller must not free it.</summary>
    [LibraryImport(Ssl, EntryPoint = "SSL_get0_verified_chain")]
    public static partial nint VerifiedChain(nint session);

    [LibraryImport(Crypto, EntryPoint = "OPENSSL_sk_num")]
    public static partial int GetStackCount(nint list);

    [LibraryImport(Crypto, EntryPoint = "OPENSSL_sk_value")]
    public static partial nint GetStackItem(nint list, int index);

    [LibraryImport(Crypto, EntryPoint = "BIO_meth_new", StringMarshalling = StringMarshalling.Utf8)]
    public static partial nint NewBioMethod(int type, string name);

    [LibraryImport(Crypto, EntryPoint = "BIO_meth_set_read")]
    public static partial int SetBioRead(nint kind, delegate* unmanaged[Cdecl]<nint, byte*, int, int> read);

    [LibraryImport(Crypto, EntryPoint = "BIO_meth_set_write")]
    public static partial int SetBioWrite(nint kind, delegate* unmanaged[Cdecl]<nint, byte*, int, int> write);

    [LibraryImport(Crypto, EntryPoint = "BIO_meth_set_ctrl")]
    public static partial int SetBioControl(nint kind, delegate* unmanaged[Cdecl]<nint, int, nint, nint, nint> control);

    [LibraryImport(Crypto, EntryPoint = "BIO_new")]
    public static partial nint NewBio(nint kind);

    [LibraryImport(Crypto, EntryPoint = "BIO_set_init")]
    public static partial void SetBioInitialized(nint socket, int isReady);

    [LibraryImport(Crypto, EntryPoint = "BIO_set_flags")]
    public static partial void SetBioFlags(nint socket, int flags);

    [LibraryImport(Crypto, EntryPoint = "BIO_clear_flags")]
    public static partial void ClearBioFlags(nint socket, int flags);

    private static string? Load()
    {
        if (Libraries() is not { } libraries)
        {
            return $"TLS needs {CryptoLibrary.Missing}, or use listeners without TLS";
        }

        NativeLibrary.SetDllImportResolver(Assembly.GetExecutingAssembly(), (name, _, _) => name switch
            {
                Ssl => libraries.Ssl,
                Crypto => libraries.Crypto,
                _ => 0,
            });

        // OpenSSL's exit handler would free its state while other threads are still using it.
        return Initialize(NoExitHandler, 0) == 1 ? null : $"TLS needs OpenSSL 3, which failed to initialize: {TakeError()}";
    }

    private static (nint Ssl, nint Crypto)? Libraries()
    {
        foreach (var name in Names())
        {
            if (
                NativeLibrary.TryLoad(string.Format(null, name, "ssl"), out var ssl)
                && NativeLibrary.TryLoad(string.Format(null, name, "crypto"), out var crypto)
            )
            {
                return (ssl, crypto);
            }
        }

        return null;
    }

    private static string[] Names() =>
        OperatingSystem.IsWindows() ? ["lib{0}-3-x64.dll", "lib{0}-3-arm64.dll"]
        : OperatingSystem.IsMacOS() ? ["/opt/homebrew/opt/openssl@3/lib/lib{0}.3.dylib", "/usr/local/opt/openssl@3/lib/lib{0}.3.dylib"]
        : ["lib{0}.so.3"];
}
