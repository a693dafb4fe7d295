using ActorPhysics.Entities.Queries;
using ActorPhysics.Entities.Types;
using Google.Protobuf;

namespace ActorPhysics.Entities.Jobs;

/// <param name="After">The last id that the job has examined; null once it has examined all.</param>
/// <param name="Pause">What the rate allots to the batch that began at <paramref name="BeganAt"/>.</param>
/// <param name="Start">The <see cref="StoredCause"/> of all its messages. Null in a job of release 0.5.0, where each batch is a cause.</param>
internal sealed record ContinueJob<TMessage>(StartJob<TMessage> Job, string? After, DateTimeOffset BeganAt, TimeSpan Pause, string? Start = null);

/// <summary>
/// An entity that sends a message to every entity that a query selects, once each and at a set rate. Register it with <c>AddEntity</c>, and send it
/// a <see cref="StartJob{TMessage}"/>. See docs/entities-jobs.md.
/// </summary>
/// <typeparam name="TState">The state of the receivers.</typeparam>
/// <typeparam name="TMessage">What each of them gets.</typeparam>
public abstract class BulkJob<TState, TMessage> : Entity<JobState>
    where TState : class
    where TMessage : notnull
{
    private const int MaxBatch = 500;
    private const int MaxMessageBytes = 64 * 1024;
    private const int BytesPerBatch = 512 * 1024;
    private const string PauseTimer = "pause";

    public Task HandleAsync(StartJob<TMessage> start)
    {
        ArgumentNullException.ThrowIfNull(start);
        if (Exists)
        {
            throw new RefusedException($"The job '{Id}' has been started before. Give each run an id of its own.");
        }

        if (start is not { PerSecond: >= 1, Message: not null })
        {
            throw new RefusedException("A job needs a message, and a rate of at least 1 per second.");
        }

        State.StartedAt = Now;
        WorkSource source = Context.Source;
        string? cause = source.TakesCauses ? StoredCause.Write(source.Id ?? StoredCause.Create(Context), Context.Type.KeyOf(Id)) : null;
        return SendBatchAsync(start, after: "", cause);
    }

    public void Handle(StopJob _)
    {
        if (!Exists)
        {
            throw new RefusedException($"There is no job '{Id}'.");
        }

        if (State.Status == JobStatus.Running)
        {
            CancelTimer(PauseTimer);
            End(JobStatus.Stopped);
        }
    }

    /// <summary>Returns the query for the receivers. It is called for each batch, so take its values from the message.</summary>
    protected abstract EntityQuery<TState> Receivers(EntityClient entities, TMessage message);

    private protected async Task HandleAsync(ContinueJob<TMessage> next)
    {
        if (!Exists || State.Status != JobStatus.Running)
        {
            return;
        }

        // A clock that was set back must not stretch the pause.
        TimeSpan rest = Now < next.BeganAt ? next.Pause : next.BeganAt + next.Pause - Now;
        if (next.After is null)
        {
            End(JobStatus.Done);
        }
        else if (rest > TimeSpan.Zero)
        {
            SetTimer(PauseTimer, rest, next with { Pause = TimeSpan.Zero });
        }
        else
        {
            await SendBatchAsync(next.Job, next.After, next.Start).ConfigureAwait(true);
        }
    }

    private async Task SendBatchAsync(StartJob<TMessage> job, string after, string? start)
    {
        EntityClient entities = Context.Entities ?? throw new InvalidOperationException("A job reads other entities, so it needs a node.");
        IdWalk<TState> walk = Receivers(entities, job.Message).WalkById();
        int bytes = Context.Encode(walk.Type, job.Message).CalculateSize();
        if (bytes > MaxMessageBytes)
        {
            throw new EntityException(EntityFailure.TooLarge, $"A job's message can have {MaxMessageBytes} bytes, and this one has {bytes}.");
        }

        int limit = Math.Min(Math.Min(job.PerSecond, MaxBatch), BytesPerBatch / (bytes + Names.MaxBytes));
        IdBatch batch = await walk.ReadAsync(after, limit).ConfigureAwait(true);
        if (walk.Gate.HasHidden && Context.Cause is not { Values.Count: > 0 })
        {
            throw new InvalidOperationException(
                "A read filter hides entities from this job, which has no request values. Query entities.WithoutReadFilters() in Receivers.");
        }

        if (start is null && Context is { Source.Origin.HeadStartMs: > 0, Logger: { } logger } && batch.Ids.Count > 0)
        {
            JobLog.KeysMayDiffer(logger, Context.Type.Name, Id, batch.Ids.Count, batch.Ids[0], batch.Ids[^1]);
        }

        // After a restore a receiver may fall into another batch, so its message derives from the start.
        ByteString cause = start is null ? ByteString.Empty : StoredCause.Read(start, Context.Type.KeyOf(Id));
        foreach (string id in batch.Ids)
        {
            Context.Send(walk.Type.Class, id, job.Message);
            Context.Outcome.Sends[^1].Cause = cause;
        }

        State.Sent += batch.Ids.Count;
        State.Examined += batch.Examined;

        // An entity's messages take their turns in order. So this one comes when the batch has left, and no backlog grows behind slow receivers.
        double seconds = Math.Max((double)batch.Ids.Count / job.PerSecond, (double)batch.Examined / walk.StatesPerSecond);
        Context.Send(GetType(), Id, new ContinueJob<TMessage>(job, batch.Last, Now, TimeSpan.FromSeconds(seconds), start));
    }

    private void End(JobStatus status)
    {
        State.Status = status;
        State.EndedAt = Now;
    }
}
