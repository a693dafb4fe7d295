using System.Collections.Immutable;
using System.Diagnostics.CodeAnalysis;
using ActorPhysics.Entities.Keys;

namespace ActorPhysics.Entities.Context;

/// <summary>The request values and the automatic key of some code, for a call that is made for it elsewhere.</summary>
[Experimental("APINTERNAL")]
public sealed class CallContext
{
    private CallContext(ImmutableSortedDictionary<string, string>? values, KeyScope? keys) =>
        (Values, Keys) = (values, keys);

    internal KeyScope? Keys { get; }

    internal ImmutableSortedDictionary<string, string>? Values { get; }

    /// <summary>Null if the running code has neither.</summary>
    public static CallContext? Capture() => (RequestValues.Current, KeyScope.Current) switch
    {
        (null, null) => null,
        var (values, keys) => new CallContext(values, keys),
    };

    /// <summary>Replaces the context of the running code, until the calling async method returns.</summary>
    public static void Resume(CallContext? context)
    {
        RequestValues.Replace(context?.Values);
        KeyScope.Resume(context?.Keys);
    }
}
