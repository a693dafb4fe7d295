using System.Collections.Concurrent;
using System.Text;
using ActorPhysics.Entities.Formats;
using ActorPhysics.Entities.Types;
using ActorPhysics.Nodes;
using ActorPhysics.Nodes.Loops;
using ActorPhysics.Wire.Protos.Entities;
using Google.Protobuf;
using Microsoft.Extensions.Logging;

namespace ActorPhysics.Entities.Server.Execution;

/// <summary>Logs what went wrong in handlers, and what operators have repaired. Callable on any of the node's loops.</summary>
internal sealed partial class HandlerLog(NodeCore node)
{
    private readonly ConcurrentDictionary<EntityType, bool> _distrusted = [];
    private readonly RepairLog _repairs = new(node.Loop, node.Logger);

    /// <summary>A refusal is news only if no caller hears it. Timers and messages are retried, so their failures are summarized.</summary>
    public void Ended(PendingCall call, Outcome outcome, Exception? fault)
    {
        if (call.Call.Repair is not null)
        {
            Repair(call.Call.Key, outcome);
        }
        else if (fault is not null && call.IsDelivery && !(call.IsQuestion && fault is RefusedException))
        {
            GroupLoop.TellNode((Log: this, Call: call, Fault: fault), static each => each.Log.Summarize(each.Call, each.Fault));
        }
        else
        {
            Failure(call.Call.Key, call.Call.Message, fault);
        }
    }

    /// <summary>Of a handler whose caller hears it. Callable from any thread.</summary>
    public void Failure(ByteString entity, Message message, Exception? fault)
    {
        if (fault is not (null or RefusedException))
        {
            HandlerFailed(node.Logger, fault, entity.ToStringUtf8(), message.Name);
        }
    }

    /// <summary>Logs once that a type has lost the quick way.</summary>
    public void Distrust(EntityType? type)
    {
        if (type is { Graph.IsDistrusted: true } && _distrusted.TryAdd(type, true))
        {
            CopiesDiffer(node.Logger, type.Name);
        }
    }

    private void Repair(ByteString entity, Outcome outcome)
    {
        if (outcome.HasEffect() && !outcome.IsRewrite)
        {
            string action = outcome switch
            {
                { Steering: Steering.Pause } => "paused",
                { Steering: Steering.Resume } => "resumed",
                { Steering: Steering.Retry } => "retried the work of",
                { Replaces: not null } => "put back",
                { Erases: true } => "erased",
                { Deleted: true } => "deleted",
                _ => "set the state of",
            };
            GroupLoop.TellNode((Log: _repairs, Action: action, Key: entity), static each => each.Log.Report(each.Action, each.Key.ToStringUtf8()));
        }
    }

    private void Summarize(PendingCall call, Exception fault)
    {
        string type = Encoding.UTF8.GetString(EntityRequests.TypeOf(call.Call.Key.Span));
        string detail = $"Entity {call.Call.Key.ToStringUtf8()} failed to handle {call.Call.Message.Name}, and nothing was changed";
        node.Failures.Report($"The handler of {call.Call.Message.Name} in '{type}'", fault.GetType().Name, detail, fault);
    }

    [LoggerMessage(
        Level = LogLevel.Warning,
        Message = "A copy of a state of '{Type}' differed from its stored form, so these states are now decoded for every call. Please report this")]
    private static partial void CopiesDiffer(ILogger logger, string type);

    [LoggerMessage(Level = LogLevel.Warning, Message = "Entity {Entity} failed to handle {Request}, and nothing was changed")]
    private static partial void HandlerFailed(ILogger logger, Exception fault, string entity, string request);
}
