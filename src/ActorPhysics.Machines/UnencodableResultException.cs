using System.Diagnostics.CodeAnalysis;
using System.Text;

namespace ActorPhysics.Machines;

/// <summary>A command has taken effect, and the codec threw on its result. The state is sound, so the replica goes on without the result.</summary>
/// <param name="objection">Asks the machine whether the result aborts a transaction.</param>
[Experimental("APINTERNAL")]
public sealed class UnencodableResultException(Exception cause, Func<string?> objection)
    : Exception($"The result cannot be encoded: {cause.Message}", cause)
{
    /// <summary>For the client. Sessions keep it, so it does not quote the exception's message.</summary>
    public byte[] Reason => Encoding.UTF8.GetBytes($"The command took effect, but its result cannot be encoded: the codec threw {InnerException!.GetType().Name}.");

    public string? FindObjection() => objection();
}
