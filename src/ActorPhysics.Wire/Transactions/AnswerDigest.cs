using System.Security.Cryptography;

namespace ActorPhysics.Wire.Transactions;

/// <summary>By what an answer is recognized that a transaction has read: itself when it is short, its SHA-256 otherwise.</summary>
internal static class AnswerDigest
{
    /// <summary>Answers up to here stand for themselves.</summary>
    public const int ShortBytes = SHA256.HashSizeInBytes;

    public static byte[] Of(ReadOnlySpan<byte> answer) => answer.Length <= ShortBytes ? answer.ToArray() : SHA256.HashData(answer);

    public static bool Matches(ReadOnlySpan<byte> expected, ReadOnlySpan<byte> answer)
    {
        if (answer.Length <= ShortBytes)
        {
            return answer.SequenceEqual(expected);
        }

        Span<byte> digest = stackalloc byte[SHA256.HashSizeInBytes];
        SHA256.HashData(answer, digest);
        return expected.SequenceEqual(digest);
    }
}
