using System.Collections.Immutable;
using System.Diagnostics;
using ActorPhysics.Wire.Protos.Entities;
using ActorPhysics.Wire.Requests;

namespace ActorPhysics.Entities.Context;

/// <summary>Moves the trace and the <see cref="RequestValues"/> between the running code and a message.</summary>
internal static class MessageContexts
{
    // What W3C Trace Context asks a vendor to pass on.
    private const int MaxTraceStateLength = 512;

    /// <summary>Null if there is nothing to pass on. A process in which nobody listens to our spans starts no trace on its way.</summary>
    /// <param name="cause">Of the message that is being handled.</param>
    public static MessageContext? Capture(MessageContext? cause = null)
    {
        Activity? span = Telemetry.Source.HasListeners() && Activity.Current is { IdFormat: ActivityIdFormat.W3C } current ? current : null;
        (string parent, string? state) = span is null ? (cause?.TraceParent ?? "", cause?.TraceState) : (span.Id!, span.TraceStateString);
        ImmutableSortedDictionary<string, string>? values = RequestValues.Current;
        if (parent.Length == 0 && values is null)
        {
            return null;
        }

        var context = new MessageContext { TraceParent = parent, TraceState = state is { Length: <= MaxTraceStateLength } ? state : "" };
        foreach ((string name, string value) in values ?? RequestValues.None)
        {
            context.Values.Add(new ContextValue { Name = name, Value = value });
        }

        return context;
    }

    /// <summary>Makes its values those of the running code.</summary>
    public static RequestValues.Scope Enter(this MessageContext? context) => RequestValues.Replace(context.ToValues());

    public static ImmutableSortedDictionary<string, string> ToValues(this MessageContext? context) => context is not { Values.Count: > 0 }
        ? RequestValues.None
        : RequestValues.None.SetItems(context.Values.Select(each => KeyValuePair.Create(each.Name, each.Value)));

    /// <summary><c>default</c> if it has no trace.</summary>
    public static ActivityContext ToTrace(this MessageContext? context) =>
        context is { TraceParent.Length: > 0 }
        && ActivityContext.TryParse(
            context.TraceParent, context.TraceState is "" ? null : context.TraceState, isRemote: true, out ActivityContext trace)
            ? trace
            : default;
}
