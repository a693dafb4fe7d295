using System.Security.Cryptography;

namespace ActorPhysics.Wire.Bft;

/// <summary>Reads keys, and turns the platform's errors into ones that name the file and what it should hold.</summary>
internal static class KeyFile
{
    private const int MaxLength = 256 * 1024;

    public static T Read<T>(string path, string what, Func<string, T> parse)
    {
        try
        {
            using StreamReader file = File.OpenText(path);
            char[] text = new char[MaxLength];
            return file.ReadBlock(text) is < MaxLength and var length ? parse(new string(text, 0, length)) : throw new FormatException("the file is too large");
        }
        catch (Exception fault) when (fault is IOException or UnauthorizedAccessException or FormatException or ArgumentException)
        {
            throw new ArgumentException($"the {what} '{path}' cannot be read: {fault.Message}", fault);
        }
    }

    public static ECDsa Import(string expected, Action<ECDsa> import)
    {
        var key = ECDsa.Create();
        try
        {
            import(key);
            return key.ExportParameters(includePrivateParameters: false).Curve.Oid?.Value == ECCurve.NamedCurves.nistP256.Oid.Value ? key : throw new FormatException("another curve");
        }
        catch (Exception fault) when (fault is CryptographicException or ArgumentException or FormatException or PlatformNotSupportedException)
        {
            key.Dispose();
            throw new FormatException($"expected {expected}, for ECDSA P-256", fault);
        }
    }
}
